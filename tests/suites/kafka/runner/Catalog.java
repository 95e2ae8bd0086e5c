package chronik.runner;

import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.nio.file.Path;
import java.util.Collections;
import java.util.List;
import java.util.jar.JarFile;
import java.util.stream.Stream;
import org.apache.kafka.common.test.api.ClusterTemplate;
import org.apache.kafka.common.test.api.ClusterTest;
import org.apache.kafka.common.test.api.ClusterTests;
import org.apache.kafka.streams.integration.utils.EmbeddedKafkaCluster;
import org.junit.platform.commons.annotation.Testable;
import org.junit.platform.commons.support.AnnotationSupport;
import org.junit.platform.commons.support.HierarchyTraversalMode;
import org.junit.platform.commons.support.ReflectionSupport;

/** Prints "SUITE CLASS METHOD" for each test in the given jars that uses a cluster. */
public final class Catalog {
    public static void main(String[] jars) throws Exception {
        for (String path : jars) {
            String suite = Path.of(path).getFileName().toString().split("-")[1];
            try (var jar = new JarFile(path)) {
                for (var entry : Collections.list(jar.entries())) {
                    // Connect's tools use no cluster, and their tests cannot be loaded without further jars.
                    if (entry.getName().matches("[^$]*(Test|IntegrationTest\\w+)\\.class") && !entry.getName().contains("/Connect")) {
                        print(suite, entry.getName().replace(".class", "").replace('/', '.'));
                    }
                }
            }
        }
    }

    private static void print(String suite, String name) throws ClassNotFoundException {
        Class<?> type = Class.forName(name, false, Catalog.class.getClassLoader());
        if (Modifier.isAbstract(type.getModifiers())) {
            return;
        }
        boolean hasCluster = !ReflectionSupport.findFields(
            type, field -> field.getType() == EmbeddedKafkaCluster.class, HierarchyTraversalMode.TOP_DOWN).isEmpty();
        for (Method method : tests(type)) {
            if (hasCluster || requestsCluster(method)) {
                System.out.println(suite + " " + name + " " + method.getName());
            }
        }
    }

    static List<Method> tests(Class<?> type) {
        return AnnotationSupport.findAnnotatedMethods(type, Testable.class, HierarchyTraversalMode.TOP_DOWN);
    }

    private static boolean requestsCluster(Method method) {
        return Stream.of(ClusterTest.class, ClusterTests.class, ClusterTemplate.class).anyMatch(method::isAnnotationPresent);
    }
}
