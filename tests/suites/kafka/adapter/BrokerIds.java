package chronik.adapter;

import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.lang.reflect.Field;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.common.protocol.Message;

/**
 * Kafka's tests number brokers from 0, and Chronik from 1. This class shifts the ids in the fields that Kafka's message
 * schemas mark as broker ids, and in the names of broker configuration resources.
 *
 * <p>Must never: change any other field, or a request that the client may send again.
 */
public final class BrokerIds {
    private static final ObjectMapper JSON = new ObjectMapper().enable(JsonParser.Feature.ALLOW_COMMENTS);
    private static final Map<Class<?>, List<IdField>> FIELDS = new ConcurrentHashMap<>();

    /** A field that holds ids itself, or structures with such fields. */
    private record IdField(String name, List<IdField> children) {}

    public static Message toChronik(ApiMessage request) {
        var fields = FIELDS.computeIfAbsent(request.getClass(), BrokerIds::readSchema);
        return fields.isEmpty() ? request : (Message) shift(request.duplicate(), fields, 1);
    }

    public static void fromChronik(ApiMessage response) {
        shift(response, FIELDS.computeIfAbsent(response.getClass(), BrokerIds::readSchema), -1);
    }

    private static List<IdField> readSchema(Class<?> type) {
        try (var file = type.getResourceAsStream("/common/message/" + type.getSimpleName().replaceFirst("Data$", ".json"))) {
            JsonNode schema = JSON.readTree(file);
            return idFields(schema, schema);
        } catch (IOException error) {
            throw new IllegalStateException("cannot read the schema of " + type, error);
        }
    }

    private static List<IdField> idFields(JsonNode schema, JsonNode structure) {
        var found = new ArrayList<IdField>();
        for (JsonNode field : structure.path("fields")) {
            String name = field.get("name").asText();
            var children = idFields(schema, definition(schema, field));
            boolean isResource = name.equals("ResourceName") && schema.get("name").asText().contains("Config");
            if (isResource || !children.isEmpty() || field.path("entityType").asText().equals("brokerId")) {
                found.add(new IdField(Character.toLowerCase(name.charAt(0)) + name.substring(1), children));
            }
        }
        return found;
    }

    private static JsonNode definition(JsonNode schema, JsonNode field) {
        for (JsonNode common : schema.path("commonStructs")) {
            if (common.get("name").asText().equals(field.get("type").asText().replace("[]", ""))) {
                return common;
            }
        }
        return field;
    }

    @SuppressWarnings("unchecked")
    private static Object shift(Object value, List<IdField> fields, int step) {
        if (value instanceof Integer id) {
            // A 0 in a response is the default of a field that is not set.
            return id < 0 || id + step < 0 ? id : id + step;
        } else if (value instanceof String name && name.matches("\\d{1,9}")) {
            return shift(Integer.valueOf(name), fields, step).toString();
        } else if (value instanceof Collection<?> collection) {
            // Inserted again, because some collections are hashed by the id.
            var elements = new ArrayList<>(collection);
            collection.removeIf(element -> true);
            elements.forEach(element -> ((Collection<Object>) collection).add(shift(element, fields, step)));
        } else if (value instanceof Message message) {
            fields.forEach(field -> shiftField(message, field, step));
        }
        return value;
    }

    private static void shiftField(Message message, IdField ids, int step) {
        try {
            if (!ids.name().equals("resourceName") || isBroker(field(message, "resourceType").getByte(message))) {
                Field field = field(message, ids.name());
                field.set(message, shift(field.get(message), ids.children(), step));
            }
        } catch (ReflectiveOperationException error) {
            throw new IllegalStateException(message.getClass() + " does not match its schema", error);
        }
    }

    private static boolean isBroker(byte resourceType) {
        return resourceType == ConfigResource.Type.BROKER.id() || resourceType == ConfigResource.Type.BROKER_LOGGER.id();
    }

    private static Field field(Message message, String name) throws NoSuchFieldException {
        Field field = message.getClass().getDeclaredField(name);
        field.setAccessible(true);
        return field;
    }
}
