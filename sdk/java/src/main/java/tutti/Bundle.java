package tutti;

import java.io.ByteArrayOutputStream;
import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.MessageDigest;
import java.time.LocalDateTime;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import java.util.zip.ZipEntry;
import java.util.zip.ZipOutputStream;

/** A zip file of code. The same files always give the same bytes, so pushing an unchanged workflow creates no version. */
record Bundle(byte[] bytes, String sha256) {
  private static final int BYTES_MAX = 16 << 20;
  private static final LocalDateTime FIXED_TIME = LocalDateTime.of(2000, 1, 1, 0, 0);

  static String nameOf(Path path) {
    return String.valueOf(path.toAbsolutePath().normalize().getFileName());
  }

  static Bundle pack(List<Path> paths) {
    var bytes = new ByteArrayOutputStream();
    try {
      try (var zip = new ZipOutputStream(bytes)) {
        for (var file : list(paths).entrySet()) {
          var entry = new ZipEntry(file.getKey());
          entry.setTimeLocal(FIXED_TIME);
          zip.putNextEntry(entry);
          try (var input = Files.newInputStream(file.getValue())) {
            for (byte[] piece = input.readNBytes(1 << 16); piece.length > 0; piece = input.readNBytes(1 << 16)) {
              zip.write(piece);
              if (bytes.size() > BYTES_MAX) {
                throw new DefinitionException("the bundle exceeds 16 MiB at " + file.getValue() + "; install large files on the nodes instead");
              }
            }
          }
        }
      }
      return new Bundle(bytes.toByteArray(), HexFormat.of().formatHex(MessageDigest.getInstance("SHA-256").digest(bytes.toByteArray())));
    } catch (IOException | UncheckedIOException | GeneralSecurityException error) {
      throw new DefinitionException("cannot bundle " + paths + ": " + error);
    }
  }

  /** Hidden files inside a directory, such as .env and .git, are left out. */
  private static Map<String, Path> list(List<Path> paths) throws IOException {
    var files = new TreeMap<String, Path>();
    for (Path path : paths) {
      if (!Files.exists(path)) {
        throw new DefinitionException("cannot bundle " + path + ": no such file or directory");
      }
      Path root = path.toRealPath();
      try (Stream<Path> walk = Files.walk(root)) {
        for (Path file : walk.filter(Files::isRegularFile).toList()) {
          String inside = file.equals(root) ? "" : "/" + root.relativize(file).toString().replace(File.separatorChar, '/');
          if (!inside.contains("/.") && files.put(nameOf(path) + inside, file) != null) {
            throw new DefinitionException("two files of a bundle have the name " + nameOf(path) + inside);
          }
        }
      }
    }
    return files;
  }
}
