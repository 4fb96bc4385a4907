package tutti;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.MessageDigest;
import java.time.LocalDateTime;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.zip.ZipEntry;
import java.util.zip.ZipOutputStream;

/**
 * A zip file of code. The same files always give the same bytes, so pushing an unchanged workflow creates no version. For {@code undecided},
 * see {@link BundleFiles}.
 */
record Bundle(byte[] bytes, String sha256, List<Path> undecided) {
  private static final int BYTES_MAX = 64 << 20;
  private static final LocalDateTime FIXED_TIME = LocalDateTime.of(2000, 1, 1, 0, 0);

  static String nameOf(Path path) {
    return String.valueOf(path.toAbsolutePath().normalize().getFileName());
  }

  static Bundle pack(List<Path> paths, BundleFiles.Use use) {
    var bytes = new ByteArrayOutputStream();
    var undecided = new ArrayList<Path>();
    try {
      try (var zip = new ZipOutputStream(bytes)) {
        for (var file : list(paths, use, undecided).entrySet()) {
          var entry = new ZipEntry(file.getKey());
          entry.setTimeLocal(FIXED_TIME);
          zip.putNextEntry(entry);
          try (var input = Files.newInputStream(file.getValue())) {
            for (byte[] piece = input.readNBytes(1 << 16); piece.length > 0; piece = input.readNBytes(1 << 16)) {
              zip.write(piece);
              if (bytes.size() > BYTES_MAX) {
                throw new DefinitionException("the bundle exceeds 64 MiB at " + file.getValue() + "; install large files on the nodes instead");
              }
            }
          }
        }
      }
      return new Bundle(bytes.toByteArray(), HexFormat.of().formatHex(MessageDigest.getInstance("SHA-256").digest(bytes.toByteArray())), undecided);
    } catch (IOException | UncheckedIOException | GeneralSecurityException error) {
      throw new DefinitionException("cannot bundle " + paths + ": " + error);
    }
  }

  /** A file that is named in {@code paths} is always included. Adds to {@code undecided}. */
  private static Map<String, Path> list(List<Path> paths, BundleFiles.Use use, List<Path> undecided) throws IOException {
    var files = new TreeMap<String, Path>();
    for (Path path : paths) {
      if (!Files.exists(path)) {
        throw new DefinitionException("cannot bundle " + path + ": no such file or directory");
      }
      Path root = path.toRealPath();
      List<Path> included = List.of(root);
      if (Files.isDirectory(root)) {
        BundleFiles listed = BundleFiles.list(root, use);
        included = listed.included;
        undecided.addAll(listed.undecided);
      }
      for (Path file : included) {
        String name = nameOf(path) + (file.equals(root) ? "" : "/" + IgnoreRules.relative(root, file));
        if (files.put(name, file) != null) {
          throw new DefinitionException("two files of a bundle have the name " + name);
        }
      }
    }
    return files;
  }
}
