package chronik.runner;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import org.junit.jupiter.api.extension.ConditionEvaluationResult;
import org.junit.jupiter.api.extension.ExecutionCondition;
import org.junit.jupiter.api.extension.ExtensionContext;

/** Names the cases of a test, and disables those that are excluded or differ only in where Kafka's controller runs. */
public final class CaseFilter implements ExecutionCondition {
    static final String EXCLUDED = "excluded";
    static final String DUPLICATE = "duplicate";
    private static final Pattern CLUSTER_TYPE = Pattern.compile("Type=Raft-\\w+");

    // Static, because JUnit creates the instances.
    static List<Pattern> exclusions = List.of();
    static final Map<String, String> NAMES_BY_ID = new HashMap<>();

    private final Map<String, String> clusterTypes = new HashMap<>();
    private final Map<String, Integer> counts = new HashMap<>();

    @Override
    public ConditionEvaluationResult evaluateExecutionCondition(ExtensionContext context) {
        if (!context.getUniqueId().contains("[test-template-invocation:")) {
            return ConditionEvaluationResult.enabled("not a case");
        }
        String test = context.getRequiredTestClass().getSimpleName() + "." + context.getRequiredTestMethod().getName();
        String label = context.getDisplayName().replaceFirst("^\\[\\d+] ", "");
        var type = CLUSTER_TYPE.matcher(label);
        if (type.find()) {
            if (!clusterTypes.computeIfAbsent(test, key -> type.group()).equals(type.group())) {
                return ConditionEvaluationResult.disabled(DUPLICATE);
            }
            label = counts.merge(test, 1, Integer::sum).toString();
        }
        String name = test + "(" + label + ")";
        NAMES_BY_ID.put(context.getUniqueId(), name);
        return exclusions.stream().anyMatch(pattern -> pattern.matcher(name).matches())
            ? ConditionEvaluationResult.disabled(EXCLUDED)
            : ConditionEvaluationResult.enabled("not excluded");
    }
}
