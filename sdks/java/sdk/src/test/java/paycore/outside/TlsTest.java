package paycore.outside;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfEnvironmentVariable;
import paycore.sdk.PaycoreClient;
import paycore.sdk.RefusedException;
import paycore.sdk.UnavailableException;

@EnabledIfEnvironmentVariable(named = "PAYCORE", matches = ".+")
class TlsTest {
  @Test
  void aClientNeedsTheAuthorityAndAKey() throws Exception {
    try (Processes processes = new Processes()) {
      TlsCluster cluster = TlsCluster.start(processes, 1);
      try (PaycoreClient client = cluster.client().build()) {
        assertEquals(500, Accounts.balance(client, Accounts.open(client, 500)));
      }
      try (PaycoreClient client = cluster.client().apiKey("pk_wrong").build()) {
        assertEquals("UNAUTHENTICATED", assertThrows(RefusedException.class, () -> Accounts.open(client, 1)).code());
      }
      // It fails at once, or the test would time out.
      try (PaycoreClient client = PaycoreClient.builder(cluster.url()).timeout(Duration.ofHours(1)).build()) {
        String message = assertThrows(UnavailableException.class, () -> Accounts.open(client, 1)).getMessage();
        assertTrue(message.contains("certif"), message);
      }
      assertThrows(IllegalArgumentException.class, () -> PaycoreClient.builder("http://127.0.0.1:1").trust(cluster.authority()).build());
    }
  }
}
