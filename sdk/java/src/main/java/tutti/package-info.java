/**
 * Build a {@link tutti.Workflow}, push and run it with the {@link tutti.Tutti} client, and execute steps in a {@link tutti.Worker}.
 *
 * <pre>{@code
 * var workflow = Workflow.named("hello");
 * Param<String> who = workflow.param("who", "world");
 * workflow.shell("greet", "echo hello $who");
 * Tutti.fromEnvironment().push(workflow).start(who.set("Ada")).await();
 * }</pre>
 */
package tutti;
