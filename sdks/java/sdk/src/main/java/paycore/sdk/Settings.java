package paycore.sdk;

import io.grpc.Metadata;
import java.time.Duration;

/**
 * What a view of a client adds to its calls.
 *
 * @param headers those beyond the client's credentials; never changed once they are here
 * @param device the signer of writes, or null
 */
record Settings(Duration timeout, Metadata headers, Device device) {
  /** Keeps deadlines within the range of {@link System#nanoTime}. */
  private static final Duration TIMEOUT_MAX = Duration.ofDays(1);

  Settings {
    if (timeout.toMillis() < 1 || timeout.compareTo(TIMEOUT_MAX) > 0) {
      throw new IllegalArgumentException("timeout: " + timeout + " is out of range; use 1 ms to 24 hours");
    }
  }

  /** Returns a copy with one more header. The error omits the value, which may be a secret. */
  static Metadata with(Metadata headers, String name, String value) {
    if (value.isEmpty() || !value.chars().allMatch(letter -> letter >= ' ' && letter <= '~')) {
      throw new IllegalArgumentException(name + ": the value is empty or is not printable ASCII; check it for a line break");
    }
    Metadata one = new Metadata();
    one.put(Metadata.Key.of(name, Metadata.ASCII_STRING_MARSHALLER), value);
    return merge(headers, one);
  }

  /** Returns a copy of the headers, in which the overrides replace those of the same name. */
  static Metadata merge(Metadata headers, Metadata overrides) {
    Metadata merged = new Metadata();
    merged.merge(headers);
    overrides.keys().forEach(name -> merged.discardAll(Metadata.Key.of(name, Metadata.ASCII_STRING_MARSHALLER)));
    merged.merge(overrides);
    return merged;
  }
}
