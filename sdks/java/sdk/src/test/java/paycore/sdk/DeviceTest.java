package paycore.sdk;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import org.junit.jupiter.api.Test;
import paycore.v1.SignedCallsOuterClass.SignedRequest;
import paycore.v1.WalletsOuterClass.DeviceKey;

class DeviceTest extends FakeCluster {
  @Test
  void messagesMatchTheSharedVectors() throws Exception {
    var vectors = JsonParser.parseString(Files.readString(Path.of("../../signature-vectors.json"))).getAsJsonArray();
    assertFalse(vectors.isEmpty());
    for (JsonElement element : vectors) {
      JsonObject vector = element.getAsJsonObject();
      byte[] message = Device.message(
          vector.get("key").getAsString(),
          vector.get("expire_ms").getAsLong(),
          vector.get("call").getAsString(),
          vector.get("idempotency_key").getAsString(),
          Base64.getDecoder().decode(vector.get("body_base64").getAsString()));
      assertArrayEquals(Base64.getDecoder().decode(vector.get("message_base64").getAsString()), message);
      assertArrayEquals(Base64.getUrlDecoder().decode(vector.get("challenge_base64url").getAsString()), Device.challenge(message));
    }
    assertThrows(IllegalArgumentException.class, () -> Device.message("key", 1, "POST /v1/transfers", "a\nb", new byte[0]));
  }

  @Test
  void aDeviceSignsOnceForAllAttempts() throws Exception {
    List<byte[]> asked = new ArrayList<>();
    Device device = new Device(DeviceKey.newBuilder().setName("phone").setPublicKey("AAAA").build(), message -> {
      asked.add(message);
      return Device.Assertion.of(new byte[] {1});
    });
    var call = client(first).withDevice(device).callAsync(TRANSFER, transfer(""));
    var lost = first.nextFrame();
    lost.cut();
    var retry = first.nextFrame();
    retry.answerAll(POSTED);
    call.get();

    SignedRequest signed = retry.frame().getRequests(0).getSigned();
    assertEquals(lost.frame().getRequests(0).getSigned(), signed);
    assertFalse(TRANSFER.parseRequest(signed.getRequest().newInput()).getIdempotencyKey().isEmpty());
    assertEquals(1, asked.size());
    long expireMs = signed.getSignature().getExpireMs();
    byte[] body = signed.getRequest().toByteArray();
    assertArrayEquals(Device.message("phone", expireMs, "/paycore.v1.Payments/Transfer", "", body), asked.get(0));
  }
}
