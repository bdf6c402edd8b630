package paycore.sdk;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Instant;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import javax.crypto.Cipher;
import javax.crypto.spec.GCMParameterSpec;
import javax.crypto.spec.SecretKeySpec;
import org.junit.jupiter.api.Test;

class WebhookTest {
  private static final String TYPE = "paycore.charge.paid.v1";
  private static final String OLD = base64("o".repeat(32).getBytes(UTF_8));
  private static final String NEW = base64("n".repeat(32).getBytes(UTF_8));

  private final Webhook rotated = new Webhook(List.of("whsec_" + NEW, "whsec_" + OLD), List.of(NEW, OLD));
  private final long now = Instant.now().getEpochSecond();

  private static String base64(byte[] bytes) {
    return Base64.getEncoder().encodeToString(bytes);
  }

  private static String body() throws Exception {
    Cipher cipher = Cipher.getInstance("AES/GCM/NoPadding");
    cipher.init(Cipher.ENCRYPT_MODE, new SecretKeySpec(Base64.getDecoder().decode(OLD), "AES"), new GCMParameterSpec(128, new byte[12]));
    cipher.updateAAD(TYPE.getBytes(UTF_8));
    return """
        {"id": "evt_1", "source": "accounts/a", "type": "%s", "subject": "茶", "time": "2026-12-21T22:26:40.000Z",
         "data": {"algorithm": "AEAD_AES_256_GCM", "nonce": "%s", "ciphertext": "%s"}}
        """.formatted(TYPE, base64(new byte[12]), base64(cipher.doFinal("{\"memo\":\"茶\"}".getBytes(UTF_8))));
  }

  private static Map<String, String> headers(String body, long time) throws Exception {
    String signature = new com.standardwebhooks.Webhook("whsec_" + OLD).sign("evt_1", time, body);
    return Map.of("webhook-id", "evt_1", "webhook-timestamp", Long.toString(time), "webhook-signature", signature);
  }

  private static void assertRefused(String reason, Webhook webhook, String body, Map<String, String> headers) {
    String message = assertThrows(WebhookException.class, () -> webhook.verify(body.getBytes(UTF_8), headers::get)).getMessage();
    assertTrue(message.contains(reason), message);
  }

  @Test
  void eitherKeyOfARotationServes() throws Exception {
    Webhook.Event event = rotated.verify(body().getBytes(UTF_8), headers(body(), now)::get);
    assertEquals(new Webhook.Event("evt_1", TYPE, "accounts/a", "茶", Instant.parse("2026-12-21T22:26:40Z"), "{\"memo\":\"茶\"}"), event);
  }

  @Test
  void whatIsNotAnEventOfThisEndpointIsRefused() throws Exception {
    assertRefused("signature", rotated, body() + " ", headers(body(), now));
    assertRefused("signature", rotated, body(), headers(body(), now - 600));
    assertRefused("signature", new Webhook(List.of("whsec_" + NEW), List.of(OLD)), body(), headers(body(), now));
    assertRefused("missing", rotated, body(), Map.of());
    for (String junk : List.of("", "v1", "v1,", "v1,!")) {
      assertRefused("signature", rotated, body(), Map.of("webhook-id", "evt_1", "webhook-timestamp", "" + now, "webhook-signature", junk));
      assertRefused("signature", rotated, body(), Map.of("webhook-id", "evt_1", "webhook-timestamp", junk, "webhook-signature", "v1,AA"));
    }
    assertRefused("decrypts", new Webhook(List.of("whsec_" + OLD), List.of(NEW)), body(), headers(body(), now));
    String retyped = body().replace(TYPE, "paycore.charge.refunded.v1");
    assertRefused("decrypts", rotated, retyped, headers(retyped, now));
    for (String junk : List.of("[]", "{}", "{", "{\"type\": null}")) {
      assertRefused("not an encrypted event", rotated, junk, headers(junk, now));
    }
    assertThrows(IllegalArgumentException.class, () -> new Webhook(List.of(""), List.of(OLD)));
  }
}
