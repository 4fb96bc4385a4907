package tutti;

import com.google.gson.FieldNamingPolicy;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Which files of a directory belong in a bundle: those that the CLI would pack, without the hidden ones. A file must be tracked by Git or
 * named by .tuttiignore. Where Git tracks nothing, the others are packed as <i>undecided</i>, and must not reach a shared server.
 */
final class BundleFiles {
  private static final System.Logger LOG = System.getLogger("tutti.bundle");
  private static final Exclusions EXCLUSIONS = readExclusions();
  private static final int NAMED_MAX = 100;

  /** A class path consists of what a build generates, so only .tuttiignore and the list of credentials apply to it. */
  enum Use { FILES, CLASS_PATH }

  /** The resource is a copy of config/bundle_exclusions.json. */
  private record Exclusions(List<String> generated, List<String> credentials, List<String> settings, List<List<String>> installationMarkers) {}

  private final Path root;
  private final Use use;
  private final IgnoreRules generated;
  private final IgnoreRules credentials;
  private final Set<String> tracked;
  final List<Path> included = new ArrayList<>();
  final List<Path> undecided = new ArrayList<>();
  private final List<String> untracked = new ArrayList<>();
  private final List<String> leftOut = new ArrayList<>();
  private boolean hasIgnored;

  private BundleFiles(Path root, Use use) {
    this.root = root;
    this.use = use;
    generated = IgnoreRules.NONE.with(root, EXCLUSIONS.generated);
    credentials = IgnoreRules.NONE.with(root, EXCLUSIONS.credentials);
    tracked = use == Use.FILES ? TrackedFiles.below(root) : Set.of();
  }

  private static Exclusions readExclusions() {
    try (var input = new InputStreamReader(BundleFiles.class.getResourceAsStream("bundle_exclusions.json"), StandardCharsets.UTF_8)) {
      return Json.GSON.newBuilder().setFieldNamingPolicy(FieldNamingPolicy.LOWER_CASE_WITH_UNDERSCORES).create().fromJson(input, Exclusions.class);
    } catch (IOException error) {
      throw new UncheckedIOException(error);
    }
  }

  /** Links to files are followed, and links to directories are not. */
  static BundleFiles list(Path root, Use use) throws IOException {
    var files = new BundleFiles(root, use);
    files.visit(root, repositoryRules(root), IgnoreRules.NONE, outerNamingRules(root));
    if (!files.leftOut.isEmpty()) {
      LOG.log(System.Logger.Level.WARNING, "left out of the bundle of " + root + " as possible credentials, or as generated or ignored files: "
          + listed(files.leftOut) + ". To include one, add the line !NAME to a .tuttiignore file in that directory");
    }
    if (!files.untracked.isEmpty()) {
      LOG.log(System.Logger.Level.WARNING, "Git does not track " + listed(files.untracked) + ", so the bundle of " + root
          + " lacks them. To include one, run `git add NAME`, or add the line !NAME to .tuttiignore");
    }
    if (files.included.isEmpty() && files.hasIgnored) {
      throw new DefinitionException("cannot bundle " + root + ": all its files are ignored. Pass the files themselves, or add a rule such as "
          + "!*.jar to a .tuttiignore file in that directory");
    }
    return files;
  }

  static String listed(List<String> names) {
    int more = names.size() - NAMED_MAX;
    return String.join(", ", names.stream().limit(NAMED_MAX).toList()) + (more > 0 ? " and " + more + " more" : "");
  }

  /**
   * The rules that apply to the entries of {@code directory} from the repository around it, without its own .gitignore. None if they ignore
   * the directory itself: a program that names the output of a build asks for files that are not in the repository.
   */
  private static IgnoreRules repositoryRules(Path directory) throws IOException {
    var parents = new ArrayList<Path>();
    Path top = directory;
    while (!Files.exists(top.resolve(".git"))) {
      top = top.getParent();
      if (top == null) {
        return IgnoreRules.NONE;
      }
      parents.add(0, top);
    }
    IgnoreRules rules = IgnoreRules.NONE.withFile(top, ".git/info/exclude");
    for (Path parent : parents) {
      rules = rules.withFile(parent, ".gitignore");
      if (rules.ignores(parent.resolve(directory.getName(parent.getNameCount())), true)) {
        return IgnoreRules.NONE;
      }
    }
    return rules;
  }

  /** The .tuttiignore files above {@code directory} in its repository. They can name files, but exclude none. */
  private static IgnoreRules outerNamingRules(Path directory) throws IOException {
    var parents = new ArrayList<Path>();
    for (Path top = directory; !Files.exists(top.resolve(".git")); parents.add(0, top)) {
      top = top.getParent();
      if (top == null) {
        return IgnoreRules.NONE;
      }
    }
    IgnoreRules rules = IgnoreRules.NONE;
    for (Path parent : parents) {
      rules = rules.withFile(parent, ".tuttiignore");
    }
    return rules;
  }

  private void visit(Path directory, IgnoreRules outerGit, IgnoreRules outerOwn, IgnoreRules outerNaming) throws IOException {
    IgnoreRules naming = outerNaming.withFile(directory, ".tuttiignore");
    IgnoreRules git = outerGit.withFile(directory, ".gitignore");
    IgnoreRules own = outerOwn.withFile(directory, ".tuttiignore");
    List<Path> entries;
    try (Stream<Path> listed = Files.list(directory)) {
      entries = listed.sorted().toList();
    }
    for (Path path : entries) {
      boolean isDirectory = Files.isDirectory(path, LinkOption.NOFOLLOW_LINKS);
      Optional<Boolean> chosen = own.verdict(path, isDirectory);
      if (chosen.orElseGet(() -> isLeftOut(path, isDirectory, git))) {
        continue;
      }
      String name = IgnoreRules.relative(root, path);
      boolean isNamed = own.includesByName(path, isDirectory);
      // A rule such as `!*/` does not ask for an environment or for `.ssh`.
      if (chosen.isPresent() && isDirectory && !isNamed && isExcluded(path, true)) {
        leftOut.add(name);
        continue;
      }
      if (isDirectory) {
        visit(path, git, own, naming);
      } else if (Files.isRegularFile(path)) {
        add(path, naming);
      }
    }
  }

  private void add(Path file, IgnoreRules naming) throws IOException {
    String name = IgnoreRules.relative(root, file);
    // A tracked link must not bring in a file that is not tracked.
    boolean isTracked = tracked.contains(name) && (!Files.isSymbolicLink(file) || TrackedFiles.has(file.toRealPath()));
    if (use == Use.CLASS_PATH || isTracked || isNamed(file, naming)) {
      included.add(file);
    } else if (tracked.isEmpty()) {
      included.add(file);
      undecided.add(file);
    } else {
      untracked.add(name);
    }
  }

  private static boolean isNamed(Path file, IgnoreRules naming) {
    return EXCLUSIONS.settings.contains(file.getFileName().toString()) || !naming.verdict(file, false).orElse(true)
        || Stream.iterate(file.getParent(), Objects::nonNull, Path::getParent).anyMatch(above -> naming.includesByName(above, true));
  }

  private boolean isLeftOut(Path path, boolean isDirectory, IgnoreRules git) {
    boolean isIgnored = use == Use.FILES && git.ignores(path, isDirectory);
    hasIgnored |= isIgnored;
    if (path.getFileName().toString().startsWith(".")) {
      return true;
    }
    if (isIgnored || isExcluded(path, isDirectory)) {
      leftOut.add(IgnoreRules.relative(root, path));
      return true;
    }
    return false;
  }

  private boolean isExcluded(Path path, boolean isDirectory) {
    boolean isGenerated = use == Use.FILES && (generated.ignores(path, isDirectory) || isDirectory && isInstallation(path));
    return isGenerated || credentials.ignores(path, isDirectory);
  }

  private static boolean isInstallation(Path directory) {
    return EXCLUSIONS.installationMarkers.stream().anyMatch(names -> names.stream().allMatch(name -> Files.exists(directory.resolve(name))));
  }
}
