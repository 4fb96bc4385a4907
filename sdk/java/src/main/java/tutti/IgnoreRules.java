package tutti;

import java.io.File;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.regex.PatternSyntaxException;
import java.util.stream.Collectors;

/** The patterns of .gitignore files. Git need not be installed. */
record IgnoreRules(List<Rule> rules) {
  static final IgnoreRules NONE = new IgnoreRules(List.of());
  private static final int FILE_BYTES_MAX = 1 << 20;
  private static final Pattern TOKEN = Pattern.compile("\\\\.|(?<![^/])\\*\\*(?:/|$)|\\*+|\\[[!^]?]?(?:\\[:\\w+:]|[^]])*]|.", Pattern.DOTALL);
  private static final Pattern MEMBER = Pattern.compile("\\[:(\\w+):]|\\\\?(.)", Pattern.DOTALL);

  record Rule(Path directory, Pattern pattern, boolean negated, boolean directoriesOnly, boolean isName) {}

  static String relative(Path directory, Path path) {
    return directory.relativize(path).toString().replace(File.separatorChar, '/');
  }

  /** Adds the rules of a file in {@code directory}, if it exists. */
  IgnoreRules withFile(Path directory, String name) throws IOException {
    Path file = directory.resolve(name);
    if (!Files.isRegularFile(file)) {
      return this;
    }
    if (Files.size(file) > FILE_BYTES_MAX) {
      throw new DefinitionException("the ignore file " + file + " exceeds 1 MiB");
    }
    String text = new String(Files.readAllBytes(file), StandardCharsets.UTF_8);
    // PowerShell writes UTF-16. No rule would match, so the files that it lists would be uploaded.
    if (name.equals(".tuttiignore") && text.indexOf(0) >= 0) {
      throw new DefinitionException("cannot read " + file + ": it is not UTF-8 text; save it as UTF-8");
    }
    return with(directory, text.replaceFirst("^\uFEFF", "").lines().toList());
  }

  IgnoreRules with(Path directory, List<String> lines) {
    var all = new ArrayList<>(rules);
    for (String written : lines) {
      String line = written.replaceFirst("(?<!\\\\) +$", "");
      String glob = line.replaceFirst("^!", "").replaceFirst("/$", "");
      if (glob.isEmpty() || line.startsWith("#")) {
        continue;
      }
      glob = glob.contains("/") ? glob.replaceFirst("^/", "") : "**/" + glob;
      String expression = TOKEN.matcher(glob).results().map(token -> translate(token.group())).collect(Collectors.joining());
      try {
        all.add(new Rule(directory, Pattern.compile(expression, Pattern.DOTALL), line.startsWith("!"), line.endsWith("/"),
            !glob.matches("(?s).*[*?\\[][^/]*")));
      } catch (PatternSyntaxException malformed) {
        // As in git, a malformed pattern matches nothing.
      }
    }
    return new IgnoreRules(all);
  }

  /** Whether the last rule that matches ignores the path. Empty if no rule matches. */
  Optional<Boolean> verdict(Path path, boolean isDirectory) {
    return lastMatch(path, isDirectory).map(rule -> !rule.negated);
  }

  /** Whether the last rule that matches is a {@code !} rule without a wildcard in its last component. */
  boolean includesByName(Path path, boolean isDirectory) {
    return lastMatch(path, isDirectory).filter(rule -> rule.negated && rule.isName).isPresent();
  }

  private Optional<Rule> lastMatch(Path path, boolean isDirectory) {
    for (int i = rules.size() - 1; i >= 0; i--) {
      Rule rule = rules.get(i);
      if ((isDirectory || !rule.directoriesOnly) && rule.pattern.matcher(relative(rule.directory, path)).matches()) {
        return Optional.of(rule);
      }
    }
    return Optional.empty();
  }

  boolean ignores(Path path, boolean isDirectory) {
    return verdict(path, isDirectory).orElse(false);
  }

  private static String translate(String token) {
    if (token.startsWith("*")) {
      return token.equals("**/") ? "(?:.*/)?" : token.equals("**") ? ".+" : "[^/]*";
    }
    if (token.startsWith("[") && token.length() > 2) {
      boolean negated = "!^".indexOf(token.charAt(1)) >= 0;
      return MEMBER.matcher(token.substring(negated ? 2 : 1, token.length() - 1)).results().map(IgnoreRules::member)
          .collect(Collectors.joining("", negated ? "(?!/)[^" : "(?!/)[", "]"));
    }
    return token.equals("?") ? "[^/]" : literal(token.codePointBefore(token.length()));
  }

  private static String member(MatchResult member) {
    String name = member.group(1);
    if (name != null) {
      return "\\p{" + (name.equals("xdigit") ? "XDigit" : name.substring(0, 1).toUpperCase(Locale.ROOT) + name.substring(1)) + "}";
    }
    return member.group().equals("-") ? "-" : literal(member.group(2).codePointAt(0));
  }

  private static String literal(int codePoint) {
    return "\\x{" + Integer.toHexString(codePoint) + "}";
  }
}
