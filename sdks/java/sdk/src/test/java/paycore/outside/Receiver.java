package paycore.outside;

import static org.junit.jupiter.api.Assertions.assertNotNull;

import com.sun.net.httpserver.Headers;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;

/** An HTTP server on loopback that accepts every request, and keeps it for the test. */
final class Receiver implements AutoCloseable {
  record Delivery(Headers headers, byte[] body) {}

  private final BlockingQueue<Delivery> deliveries = new LinkedBlockingQueue<>();
  private final HttpServer server = HttpServer.create(new InetSocketAddress("127.0.0.1", 0), 0);

  Receiver() throws IOException {
    server.createContext("/", exchange -> {
      deliveries.add(new Delivery(exchange.getRequestHeaders(), exchange.getRequestBody().readAllBytes()));
      exchange.sendResponseHeaders(204, -1);
      exchange.close();
    });
    server.start();
  }

  String url() {
    return "http://127.0.0.1:" + server.getAddress().getPort() + "/";
  }

  Delivery next() throws InterruptedException {
    Delivery delivery = deliveries.poll(Processes.PATIENCE.toSeconds(), TimeUnit.SECONDS);
    assertNotNull(delivery, "nothing was delivered");
    return delivery;
  }

  @Override
  public void close() {
    server.stop(0);
  }
}
