package paycore.sdk;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.util.List;
import java.util.Objects;

/** Reads the server's own tables, which the build copies into the jar so that they cannot go stale. */
final class Tables {
  private Tables() {}

  static List<String> rows(String name) {
    try (InputStream table = Objects.requireNonNull(Tables.class.getResourceAsStream(name), name + " is missing from the jar")) {
      return new String(table.readAllBytes(), UTF_8).lines().filter(line -> !line.isBlank() && !line.startsWith("#")).toList();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
