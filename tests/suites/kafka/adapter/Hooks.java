package chronik.adapter;

import static net.bytebuddy.matcher.ElementMatchers.named;
import static net.bytebuddy.matcher.ElementMatchers.takesArguments;

import java.io.File;
import java.io.IOException;
import java.util.Set;
import net.bytebuddy.ByteBuddy;
import net.bytebuddy.asm.Advice;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.common.protocol.Message;
import org.apache.kafka.common.protocol.SendBuilder;
import org.apache.kafka.common.requests.AbstractResponse;
import org.apache.kafka.streams.integration.utils.EmbeddedKafkaCluster;

/** Writes instrumented versions of two client classes and of Streams' cluster fixture into the given directory. */
public final class Hooks {
    public static void main(String[] arguments) throws IOException {
        var directory = new File(arguments[0]);
        new ByteBuddy().redefine(SendBuilder.class)
            .visit(Advice.to(OnRequest.class).on(named("buildRequestSend")))
            .make().saveIn(directory);
        new ByteBuddy().redefine(AbstractResponse.class)
            .visit(Advice.to(OnResponse.class).on(named("parseResponse").and(takesArguments(3))))
            .make().saveIn(directory);
        new ByteBuddy().redefine(EmbeddedKafkaCluster.class)
            .visit(Advice.to(OnTopicList.class).on(named("getAllTopicsInCluster")))
            .make().saveIn(directory);
    }

    static final class OnTopicList {
        @Advice.OnMethodExit
        static void exit(@Advice.Return Set<String> topics) {
            topics.remove("__cluster_history");
        }
    }

    static final class OnRequest {
        @Advice.OnMethodEnter
        static void enter(@Advice.Argument(value = 1, readOnly = false) Message request) {
            request = BrokerIds.toChronik((ApiMessage) request);
        }
    }

    static final class OnResponse {
        @Advice.OnMethodExit
        static void exit(@Advice.Return AbstractResponse response) {
            BrokerIds.fromChronik(response.data());
        }
    }
}
