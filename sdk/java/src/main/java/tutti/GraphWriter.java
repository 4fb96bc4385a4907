package tutti;

import com.google.gson.JsonArray;
import com.google.gson.JsonObject;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Writes the steps of a workflow or loop with their transitions.
 *
 * <p>A step starts if any one of its incoming edges is true. So all edges to a conditional step end at a gate, and only the gate decides.
 */
final class GraphWriter {
  private GraphWriter() {}

  static String gateId(Step<?> step) {
    return step.id + "_gate";
  }

  static JsonArray write(List<Step<?>> steps) {
    var written = new JsonArray();
    var bodies = new HashMap<Step<?>, JsonObject>();
    var gates = new HashMap<Step<?>, JsonObject>();
    for (Step<?> step : steps) {
      JsonObject body = step.fields.deepCopy();
      bodies.put(step, body);
      JsonObject condition = step.scope.gateParam(step);
      if (condition != null) {
        JsonObject gate = Json.object("id", gateId(step), "type", "NoOp", "params", Json.object("condition", condition));
        connect(gate, step.id, "condition");
        gates.put(step, gate);
        written.add(wrap("step", gate));
      }
      if (step instanceof Loop<?> loop) {
        if (loop.body.steps.isEmpty()) {
          throw new DefinitionException("the loop " + step.id + " has no steps; add them to the scope that its function receives");
        }
        body.add("steps", write(loop.body.steps));
      }
      written.add(wrap(step.kind(), body));
    }
    for (Step<?> step : steps) {
      checkRule(step, gates);
      String target = gates.containsKey(step) ? gateId(step) : step.id;
      for (Step<?> source : step.upstream) {
        connect(bodies.get(source), target, "true");
        // A gate always runs, so its edge lets the step start although the conditional step did not run.
        if (gates.containsKey(source)) {
          connect(gates.get(source), target, "true");
        }
      }
    }
    return written;
  }

  /** A gate would count as an upstream step that has succeeded, or would not run after a failure. */
  private static void checkRule(Step<?> step, Map<Step<?>, JsonObject> gates) {
    boolean hasRule = step.fields.has("trigger_rule");
    boolean isTeardown = step.fields.has("lifecycle") && !step.fields.get("lifecycle").getAsString().equalsIgnoreCase("SETUP");
    if ((hasRule || isTeardown) && gates.containsKey(step)) {
      throw new DefinitionException("step " + step.id + ": a teardown or a step with a trigger rule cannot be in a branch");
    }
    if (hasRule && step.upstream.stream().anyMatch(gates::containsKey)) {
      throw new DefinitionException("step " + step.id + ": a step with a trigger rule cannot directly follow a step in a branch");
    }
  }

  private static JsonObject wrap(String kind, JsonObject step) {
    var entry = new JsonObject();
    entry.add(kind, step);
    return entry;
  }

  private static void connect(JsonObject source, String target, String condition) {
    Json.child(Json.child(source, "transition"), "successors").addProperty(target, condition);
  }
}
