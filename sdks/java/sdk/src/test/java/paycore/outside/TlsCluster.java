package paycore.outside;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import paycore.sdk.PaycoreClient;

/** Nodes with four shards, behind a gateway that has TLS and asks for an API key. */
record TlsCluster(int port, Path authority, String operatorKey) {
  private static final String TOPOLOGY = """
      name = "java"
      shards = 4
      tls = { ca = "certs/ca.pem", cert = "certs/{id}.pem", key = "certs/{id}.key" }
      store = { free_bytes_min = 0, free_percent_min = 0 }
      """;

  static TlsCluster start(Processes processes, int nodes) throws IOException, InterruptedException {
    List<Integer> ports = freePorts(nodes + 1);
    StringBuilder topology = new StringBuilder(TOPOLOGY + "[[gateways]]\ngrpc = \"127.0.0.1:%d\"\n".formatted(ports.get(0)));
    for (int node = 1; node <= nodes; node++) {
      topology.append("[[nodes]]\nid = %d\ngrpc = \"127.0.0.1:%d\"\n".formatted(node, ports.get(node)));
    }
    Files.writeString(processes.home.resolve("cluster.toml"), topology);
    processes.run("config certs --out certs --topology cluster.toml");
    String output = processes.run("keys new --tenant 0 --scope admin --name root --file keys.toml");
    for (int node = 1; node <= nodes; node++) {
      processes.start("node-" + node, "node --topology cluster.toml --id " + node + " --data n" + node);
    }
    processes.start("gateway", "gateway --topology cluster.toml --number 1 --keys keys.toml");
    String key = output.lines().filter(line -> line.startsWith("pk_")).findFirst().orElseThrow();
    return new TlsCluster(ports.get(0), processes.home.resolve("certs/ca.pem"), key);
  }

  /** Its first call waits for the cluster to start. */
  PaycoreClient.Builder client() {
    return PaycoreClient.builder(url()).trust(authority).apiKey(operatorKey).timeout(Processes.PATIENCE);
  }

  String url() {
    return "https://127.0.0.1:" + port;
  }

  private static List<Integer> freePorts(int count) throws IOException {
    List<ServerSocket> sockets = new ArrayList<>();
    for (int index = 0; index < count; index++) {
      sockets.add(new ServerSocket(0, 1, InetAddress.getLoopbackAddress()));
    }
    for (ServerSocket socket : sockets) {
      socket.close();
    }
    return sockets.stream().map(ServerSocket::getLocalPort).toList();
  }
}
