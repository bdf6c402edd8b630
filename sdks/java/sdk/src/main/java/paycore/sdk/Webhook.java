package paycore.sdk;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonParseException;
import com.google.gson.JsonParser;
import com.standardwebhooks.exceptions.EmptyWebhookSecretException;
import com.standardwebhooks.exceptions.WebhookVerificationException;
import java.security.GeneralSecurityException;
import java.time.Instant;
import java.time.format.DateTimeParseException;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.UnaryOperator;
import javax.crypto.Cipher;
import javax.crypto.spec.GCMParameterSpec;
import javax.crypto.spec.SecretKeySpec;
import paycore.v1.EventsOuterClass.EndpointSecret;

/** Verifies and decrypts the webhooks of one endpoint. It is safe to share among threads. */
public final class Webhook {
  private static final String ALGORITHM = "AEAD_AES_256_GCM";
  private static final int TAG_BITS = 128;
  private static final List<String> HEADERS = List.of("webhook-id", "webhook-timestamp", "webhook-signature");

  /**
   * A verified event. It can arrive more than once, so deduplicate by its id.
   *
   * @param source the account that the event belongs to
   * @param data the decrypted details, as JSON
   */
  public record Event(String id, String type, String source, String subject, Instant time, String data) {}

  private final List<com.standardwebhooks.Webhook> verifiers;
  private final List<SecretKeySpec> keys;

  /** Takes the answer of {@code GetEndpointSecret} or {@code GetTenantEndpointSecret}. Read it again after a rotation. */
  public Webhook(EndpointSecret secret) {
    this(secret.getSigningSecretsList(), secret.getSealingKeysList());
  }

  /** Takes the {@code whsec_} secrets, and the encryption keys in Base64. Pass both of each during a rotation. */
  public Webhook(List<String> signingSecrets, List<String> encryptionKeys) {
    if (signingSecrets.isEmpty() || encryptionKeys.isEmpty()) {
      throw new IllegalArgumentException("a key is missing; pass the endpoint's whsec_ secrets and its encryption keys");
    }
    verifiers = signingSecrets.stream().map(Webhook::verifier).toList();
    keys = encryptionKeys.stream().map(key -> new SecretKeySpec(Base64.getDecoder().decode(key), "AES")).toList();
  }

  /**
   * Checks a request's signature and timestamp, and decrypts its event.
   *
   * @param body the bytes as they arrived
   * @param header yields a header by its name, or null; such as {@code request::getHeader}
   */
  public Event verify(byte[] body, UnaryOperator<String> header) throws WebhookException {
    String text = new String(body, UTF_8);
    authenticate(text, header);
    try {
      JsonObject event = JsonParser.parseString(text).getAsJsonObject();
      String type = text(event, "type");
      String data = decrypt(member(event, "data").getAsJsonObject(), type);
      return new Event(text(event, "id"), type, text(event, "source"), text(event, "subject"), Instant.parse(text(event, "time")), data);
    } catch (JsonParseException | IllegalStateException | IllegalArgumentException | UnsupportedOperationException
        | DateTimeParseException e) {
      throw new WebhookException("the body is not an encrypted event: " + e.getMessage(), e);
    }
  }

  private static com.standardwebhooks.Webhook verifier(String secret) {
    try {
      return new com.standardwebhooks.Webhook(secret);
    } catch (EmptyWebhookSecretException e) {
      throw new IllegalArgumentException("a signing secret is empty; pass the endpoint's whsec_ secrets", e);
    }
  }

  private void authenticate(String body, UnaryOperator<String> header) throws WebhookException {
    Map<String, List<String>> headers = new HashMap<>();
    for (String name : HEADERS) {
      String value = header.apply(name);
      if (value == null) {
        throw new WebhookException("the header " + name + " is missing", null);
      }
      headers.put(name, List.of(value));
    }
    WebhookVerificationException last = null;
    for (var verifier : verifiers) {
      try {
        verifier.verify(body, headers);
        return;
      } catch (WebhookVerificationException e) {
        last = e;
      }
    }
    throw new WebhookException("the signature is not valid: " + last.getMessage(), last);
  }

  private String decrypt(JsonObject data, String type) throws WebhookException {
    if (!text(data, "algorithm").equals(ALGORITHM)) {
      throw new WebhookException("algorithm: " + text(data, "algorithm") + " is not " + ALGORITHM + "; upgrade the SDK", null);
    }
    GeneralSecurityException last = null;
    for (SecretKeySpec key : keys) {
      try {
        Cipher cipher = Cipher.getInstance("AES/GCM/NoPadding");
        cipher.init(Cipher.DECRYPT_MODE, key, new GCMParameterSpec(TAG_BITS, Base64.getDecoder().decode(text(data, "nonce"))));
        cipher.updateAAD(type.getBytes(UTF_8));
        return new String(cipher.doFinal(Base64.getDecoder().decode(text(data, "ciphertext"))), UTF_8);
      } catch (GeneralSecurityException e) {
        last = e;
      }
    }
    throw new WebhookException("no encryption key decrypts the event; read the endpoint's keys again", last);
  }

  private static String text(JsonObject object, String name) throws WebhookException {
    return member(object, name).getAsString();
  }

  private static JsonElement member(JsonObject object, String name) throws WebhookException {
    if (!object.has(name)) {
      throw new WebhookException("the body is not an encrypted event: it has no " + name, null);
    }
    return object.get(name);
  }
}
