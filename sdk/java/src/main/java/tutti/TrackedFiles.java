package tutti;

import com.google.gson.JsonObject;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;

/** Asks Git which files it tracks, and keeps the others from the other users of a server. */
final class TrackedFiles {
  /** These are set in a Git hook, and would point Git to the wrong repository. */
  private static final List<String> REPOSITORY_VARIABLES = List.of("GIT_DIR", "GIT_COMMON_DIR", "GIT_WORK_TREE", "GIT_INDEX_FILE");

  private TrackedFiles() {}

  /** The names relative to the directory. Empty outside a checkout, and if Git cannot run. */
  static Set<String> below(Path directory) {
    var git = new ProcessBuilder("git", "-C", directory.toString(), "ls-files", "-z", "--recurse-submodules");
    git.redirectError(ProcessBuilder.Redirect.DISCARD);
    git.environment().keySet().removeAll(REPOSITORY_VARIABLES);
    try (var output = git.start().getInputStream()) {
      String[] names = new String(output.readAllBytes(), StandardCharsets.UTF_8).split("\0");
      return Arrays.stream(names).filter(name -> !name.isEmpty()).collect(Collectors.toSet());
    } catch (IOException error) {
      return Set.of();
    }
  }

  static boolean has(Path file) {
    return below(file.getParent()).contains(file.getFileName().toString());
  }

  /**
   * A server is shared unless it says that it is private to this account on this machine. Its address does not tell, because a tunnel to
   * another machine also ends on loopback.
   */
  static boolean isShared(Transport transport) {
    try {
      String own = Files.getAttribute(Path.of("/proc/self"), "unix:uid") + "@" + Files.readString(Path.of("/proc/sys/kernel/random/boot_id")).strip();
      JsonObject node = transport.get("/node");
      return !node.has("private_to") || !own.equals(Json.string(node, "private_to"));
    } catch (IOException | UnsupportedOperationException | ApiException.PermissionDenied unknown) {
      return true;
    }
  }
}
