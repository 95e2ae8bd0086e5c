package chronik.runner;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.InputStream;
import java.io.PrintStream;
import java.util.List;
import java.util.Map;
import java.util.Scanner;
import java.util.regex.Pattern;
import org.apache.kafka.common.test.KafkaClusterTestKit;
import org.apache.kafka.common.test.junit.RaftClusterInvocationContext;
import org.apache.kafka.common.utils.Exit;
import org.apache.kafka.common.utils.Utils;
import org.junit.platform.engine.TestExecutionResult;
import org.junit.platform.engine.discovery.DiscoverySelectors;
import org.junit.platform.engine.support.descriptor.MethodSource;
import org.junit.platform.launcher.TestExecutionListener;
import org.junit.platform.launcher.TestIdentifier;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;
import org.junit.platform.launcher.core.LauncherFactory;

/** Reads one test class with its methods per line, and prints one line per result, then an empty line. Both are JSON. */
public final class Worker implements TestExecutionListener {
    private static final ObjectMapper JSON = new ObjectMapper();
    private static final PrintStream RESULTS = System.out;

    record Batch(String type, List<String> methods, List<String> exclusions) {}

    public static void main(String[] arguments) throws Exception {
        if (System.getProperty("chronik.server") != null) {
            requireAdapter(KafkaClusterTestKit.class);
            requireAdapter(RaftClusterInvocationContext.class);
        }
        var input = new Scanner(System.in);
        System.setIn(InputStream.nullInputStream());
        System.setOut(System.err);
        while (input.hasNextLine()) {
            run(JSON.readValue(input.nextLine(), Batch.class));
            RESULTS.println();
        }
        Runtime.getRuntime().halt(0);
    }

    /** Otherwise the tests would pass on Kafka's brokers, and count for Chronik. */
    private static void requireAdapter(Class<?> type) {
        if (type.getProtectionDomain().getCodeSource().getLocation().getPath().endsWith(".jar")) {
            throw new IllegalStateException("the adapter lacks " + type + "; delete tests/.deps/kafka-adapter and run again");
        }
    }

    private static void run(Batch batch) throws ClassNotFoundException {
        CaseFilter.exclusions = batch.exclusions().stream().map(Pattern::compile).toList();
        Class<?> type = Class.forName(batch.type(), false, Worker.class.getClassLoader());
        var request = LauncherDiscoveryRequestBuilder.request()
            .selectors(Catalog.tests(type).stream()
                .filter(method -> batch.methods().contains(method.getName()))
                .map(method -> DiscoverySelectors.selectMethod(type, method))
                .toList())
            .configurationParameter("junit.jupiter.extensions.autodetection.enabled", "true")
            .configurationParameter("junit.jupiter.params.displayname.default", "{argumentsWithNames}");
        LauncherFactory.create().execute(request.build(), new Worker());
    }

    /** A tool that exits with an error fails its test instead of ending the JVM. */
    @Override
    public void executionStarted(TestIdentifier test) {
        Exit.setExitProcedure((status, message) -> {
            throw new AssertionError("the tool exited with " + status);
        });
    }

    @Override
    public void executionSkipped(TestIdentifier test, String reason) {
        if (!reason.equals(CaseFilter.DUPLICATE)) {
            report(test, reason.equals(CaseFilter.EXCLUDED) ? "excluded" : "skipped", reason);
        }
    }

    @Override
    public void executionFinished(TestIdentifier test, TestExecutionResult result) {
        String status = switch (result.getStatus()) {
            case SUCCESSFUL -> "passed";
            case ABORTED -> "skipped";
            case FAILED -> "failed";
        };
        report(test, status, result.getThrowable().map(Utils::stackTrace).orElse(""));
    }

    /** The method is empty in a class's result. A method's own result follows those of its cases, and has no case name. */
    private static void report(TestIdentifier test, String status, String detail) {
        String method = test.getSource().orElse(null) instanceof MethodSource source ? source.getMethodName() : "";
        String name = CaseFilter.NAMES_BY_ID.getOrDefault(test.getUniqueId(), "");
        var result = Map.of("method", method, "case", name, "status", status, "detail", detail, "is_test", test.isTest());
        RESULTS.println(JSON.valueToTree(result).toString());
    }
}
