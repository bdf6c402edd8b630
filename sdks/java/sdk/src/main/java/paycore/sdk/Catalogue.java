package paycore.sdk;

import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;

/** Every error code of this release, with its class and retry advice. */
final class Catalogue {
  record Entry(Fault.Kind kind, Duration retryAfter) {}

  private static final Map<String, Entry> ENTRIES =
      Tables.rows("catalogue.txt").stream().map(row -> row.split(" ")).collect(Collectors.toMap(cells -> cells[0], Catalogue::parse));

  private Catalogue() {}

  static Optional<Entry> find(String code) {
    return Optional.ofNullable(ENTRIES.get(code));
  }

  /** The cells are the code, its kind, the gRPC, HTTP and exit codes, whether to retry, and the wait in milliseconds. */
  private static Entry parse(String[] cells) {
    Fault.Kind kind = switch (cells[1]) {
      case "Rejection", "PartlyPaid" -> Fault.Kind.REJECTED;
      case "Refusal" -> Fault.Kind.REFUSED;
      case "NotProposed" -> Boolean.parseBoolean(cells[5]) ? Fault.Kind.NOT_APPLIED : Fault.Kind.REFUSED;
      case "Unknown" -> Fault.Kind.UNKNOWN;
      default -> throw new IllegalStateException("catalogue.txt: " + cells[0] + " has the unknown kind " + cells[1]);
    };
    return new Entry(kind, cells[6].equals("-") ? Duration.ZERO : Duration.ofMillis(Long.parseLong(cells[6])));
  }
}
