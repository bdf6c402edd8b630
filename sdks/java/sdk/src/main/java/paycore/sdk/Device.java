package paycore.sdk;

import com.google.protobuf.ByteString;
import java.security.GeneralSecurityException;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.time.Clock;
import java.time.Duration;
import java.util.Base64;
import java.util.Objects;
import java.util.stream.Stream;
import paycore.v1.SignedCallsOuterClass.DeviceSignature;
import paycore.v1.SignedCallsOuterClass.SignedRequest;
import paycore.v1.WalletsOuterClass.DeviceKey;

/**
 * An enrolled key of a wallet's device, and the means to sign with it.
 *
 * @param key the answer of {@code CreateDeviceKey}; its name and public key are used
 * @param signer is called once for each call
 * @param clock stands for the cluster's time, from which a signature's two minutes are counted
 */
public record Device(DeviceKey key, Signer signer, Clock clock) {
  /** The ledger allows five minutes. Two leave room for a clock that is wrong in either direction. */
  private static final Duration LIFE = Duration.ofMinutes(2);

  /** Signs with the device's private key. */
  @FunctionalInterface
  public interface Signer {
    /** Signs the message with ECDSA P-256 and SHA-256, or has a passkey sign its {@link Device#challenge challenge}. */
    Assertion sign(byte[] message) throws GeneralSecurityException;
  }

  /**
   * What a device answers.
   *
   * @param signature in DER, or as 64 bytes
   * @param authenticatorData a passkey's {@code authenticatorData}, or empty
   * @param clientData a passkey's {@code clientDataJSON}, or empty
   */
  public record Assertion(byte[] signature, byte[] authenticatorData, byte[] clientData) {
    /** The answer of a device that has signed the message itself. */
    public static Assertion of(byte[] signature) {
      return new Assertion(signature, new byte[0], new byte[0]);
    }
  }

  /** Checks that nothing is missing. */
  public Device {
    Objects.requireNonNull(key, "key");
    Objects.requireNonNull(signer, "signer");
    Objects.requireNonNull(clock, "clock");
  }

  /** A device whose signatures expire by this machine's clock. */
  public Device(DeviceKey key, Signer signer) {
    this(key, signer, Clock.systemUTC());
  }

  /**
   * The bytes that a device signs. Over gRPC, {@code call} is the method's path, such as {@code /paycore.v1.Payments/Transfer}, and
   * {@code idempotencyKey} is empty, because the body has it. Over HTTP, {@code call} is {@code POST} and the path.
   */
  public static byte[] message(String keyName, long expireMs, String call, String idempotencyKey, byte[] body) {
    Stream.of(keyName, call, idempotencyKey).filter(line -> line.contains("\n")).findFirst().ifPresent(line -> {
      throw new IllegalArgumentException("\"" + line.replace("\n", "\\n") + "\" has a line break, which cannot be signed; remove it");
    });
    String lines = String.join("\n", "paycore-signature/1", keyName, Long.toString(expireMs), call, idempotencyKey, "");
    return ByteString.copyFromUtf8(lines).concat(ByteString.copyFrom(body)).toByteArray();
  }

  /** The WebAuthn challenge with which a passkey signs a message. */
  public static byte[] challenge(byte[] message) {
    try {
      return MessageDigest.getInstance("SHA-256").digest(message);
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException("every Java platform has SHA-256", e);
    }
  }

  SignedRequest sign(String path, ByteString request) {
    long expireMs = clock.millis() + LIFE.toMillis();
    Assertion assertion;
    try {
      assertion = signer.sign(message(key.getName(), expireMs, path, "", request.toByteArray()));
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException("the device did not sign, so nothing was sent: " + e.getMessage(), e);
    }
    DeviceSignature.Builder signature = DeviceSignature.newBuilder()
        .setKey(key.getName())
        .setExpireMs(expireMs)
        .setPublicKey(ByteString.copyFrom(Base64.getUrlDecoder().decode(key.getPublicKey())))
        .setSignature(ByteString.copyFrom(assertion.signature()))
        .setAuthenticatorData(ByteString.copyFrom(assertion.authenticatorData()))
        .setClientData(ByteString.copyFrom(assertion.clientData()));
    return SignedRequest.newBuilder().setMethod(path).setRequest(request).setSignature(signature).build();
  }
}
