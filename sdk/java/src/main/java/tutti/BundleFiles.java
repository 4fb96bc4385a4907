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
import java.util.Optional;
import java.util.stream.Stream;

/** Which files of a directory belong in a bundle: those that the CLI would pack, without the hidden ones. */
final class BundleFiles {
  private static final System.Logger LOG = System.getLogger("tutti.bundle");
  private static final Exclusions EXCLUSIONS = readExclusions();
  private static final int NAMED_MAX = 100;

  /** A class path consists of what a build generates, so only .tuttiignore and the list of credentials apply to it. */
  enum Use { FILES, CLASS_PATH }

  /** The resource is a copy of config/bundle_exclusions.json. */
  private record Exclusions(List<String> generated, List<String> credentials, List<List<String>> installationMarkers) {}

  private final Path root;
  private final Use use;
  private final IgnoreRules generated;
  private final IgnoreRules credentials;
  private final List<Path> included = new ArrayList<>();
  private final List<String> leftOut = new ArrayList<>();
  private boolean hasIgnored;

  private BundleFiles(Path root, Use use) {
    this.root = root;
    this.use = use;
    generated = IgnoreRules.NONE.with(root, EXCLUSIONS.generated);
    credentials = IgnoreRules.NONE.with(root, EXCLUSIONS.credentials);
  }

  private static Exclusions readExclusions() {
    try (var input = new InputStreamReader(BundleFiles.class.getResourceAsStream("bundle_exclusions.json"), StandardCharsets.UTF_8)) {
      return Json.GSON.newBuilder().setFieldNamingPolicy(FieldNamingPolicy.LOWER_CASE_WITH_UNDERSCORES).create().fromJson(input, Exclusions.class);
    } catch (IOException error) {
      throw new UncheckedIOException(error);
    }
  }

  /** Links to files are followed, and links to directories are not. */
  static List<Path> list(Path root, Use use) throws IOException {
    var files = new BundleFiles(root, use);
    files.visit(root, repositoryRules(root), IgnoreRules.NONE);
    if (!files.leftOut.isEmpty()) {
      int more = files.leftOut.size() - NAMED_MAX;
      LOG.log(System.Logger.Level.WARNING, "left out of the bundle of " + root + " as possible credentials, or as generated or ignored files: "
          + String.join(", ", files.leftOut.stream().limit(NAMED_MAX).toList()) + (more > 0 ? " and " + more + " more" : "")
          + ". To include one, add the line !NAME to a .tuttiignore file in that directory");
    }
    if (files.included.isEmpty() && files.hasIgnored) {
      throw new DefinitionException("cannot bundle " + root + ": all its files are ignored. Pass the files themselves, or add a rule such as "
          + "!*.jar to a .tuttiignore file in that directory");
    }
    return files.included;
  }

  /** The rules that apply to the entries of {@code directory} from the repository around it, without its own .gitignore. */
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
    }
    return rules;
  }

  private void visit(Path directory, IgnoreRules outerGit, IgnoreRules outerOwn) throws IOException {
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
      if (isDirectory) {
        visit(path, git, own);
      } else if (Files.isRegularFile(path)) {
        included.add(path);
      }
    }
  }

  private boolean isLeftOut(Path path, boolean isDirectory, IgnoreRules git) {
    boolean isIgnored = use == Use.FILES && git.ignores(path, isDirectory);
    hasIgnored |= isIgnored;
    if (path.getFileName().toString().startsWith(".")) {
      return true;
    }
    boolean isGenerated = use == Use.FILES && (generated.ignores(path, isDirectory) || isDirectory && isInstallation(path));
    if (isIgnored || isGenerated || credentials.ignores(path, isDirectory)) {
      leftOut.add(IgnoreRules.relative(root, path));
      return true;
    }
    return false;
  }

  private static boolean isInstallation(Path directory) {
    return EXCLUSIONS.installationMarkers.stream().anyMatch(names -> names.stream().allMatch(name -> Files.exists(directory.resolve(name))));
  }
}
