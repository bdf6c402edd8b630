package paycore.sdk;

import java.nio.ByteBuffer;
import java.security.SecureRandom;
import java.util.UUID;

/** Makes idempotency keys. */
public final class IdempotencyKeys {
  private static final SecureRandom RANDOM = new SecureRandom();

  private IdempotencyKeys() {}

  /** A new UUIDv7. Store it before you send its request, and a restarted program can send that again without paying twice. */
  public static String create() {
    byte[] bytes = new byte[16];
    RANDOM.nextBytes(bytes);
    ByteBuffer random = ByteBuffer.wrap(bytes);
    long timeAndVersion = System.currentTimeMillis() << 16 | 0x7000 | random.getLong() & 0xfff;
    long variant = Long.MIN_VALUE | random.getLong() >>> 2;
    return new UUID(timeAndVersion, variant).toString();
  }
}
