package paycore.outside;

import io.grpc.Grpc;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.TlsChannelCredentials;
import io.grpc.stub.MetadataUtils;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import paycore.sdk.IdempotencyKeys;
import paycore.sdk.PaycoreClient;
import paycore.v1.PaymentsGrpc;
import paycore.v1.PaymentsOuterClass.TransferRequest;

/** Compares the SDK with the generated blocking stub, in turns, on three nodes and a gateway over TLS. Run it with sdks/java/measure. */
public final class Benchmark {
  private static final int CALLERS = 1_000;
  private static final int ACCOUNTS = 1_000;
  private static final long OPENING = 1_000_000_000;
  private static final int ROUNDS = 3;
  private static final Duration TURN = Duration.ofSeconds(5);
  private static final Duration LONE_TIME = Duration.ofSeconds(10);

  private record Way(String name, Consumer<TransferRequest> pay, List<Double> cpuMicros, List<Double> latencyMicros) {
    Way(String name, Consumer<TransferRequest> pay) {
      this(name, pay, new ArrayList<>(), new ArrayList<>());
    }
  }

  private final Processes servers;
  private final List<String> accounts;

  private Benchmark(Processes servers, List<String> accounts) {
    this.servers = servers;
    this.accounts = accounts;
  }

  /** Prints each turn, and then the medians. */
  public static void main(String[] arguments) throws Exception {
    try (Processes servers = new Processes()) {
      TlsCluster cluster = TlsCluster.start(servers, 3);
      var tls = TlsChannelCredentials.newBuilder().trustManager(cluster.authority().toFile()).build();
      ManagedChannel channel = Grpc.newChannelBuilderForAddress("127.0.0.1", cluster.port(), tls).build();
      Metadata headers = new Metadata();
      headers.put(Metadata.Key.of("authorization", Metadata.ASCII_STRING_MARSHALLER), "Bearer " + cluster.operatorKey());
      var stub = PaymentsGrpc.newBlockingStub(channel).withInterceptors(MetadataUtils.newAttachHeadersInterceptor(headers));
      try (PaycoreClient client = cluster.client().build()) {
        List<String> accounts = IntStream.range(0, ACCOUNTS).parallel().mapToObj(index -> Accounts.open(client, OPENING)).toList();
        new Benchmark(servers, accounts).compare(
            new Way("SDK", request -> client.call(PaymentsGrpc.getTransferMethod(), request)),
            new Way("stub", request -> stub.withDeadlineAfter(30, TimeUnit.SECONDS).transfer(request)));
      } finally {
        channel.shutdownNow();
      }
    }
  }

  private void compare(Way sdk, Way stub) throws Exception {
    ExecutorService threads = Executors.newFixedThreadPool(CALLERS);
    try {
      // Round 0 warms the JVM up.
      for (int round = 0; round <= ROUNDS; round++) {
        for (Way way : round % 2 == 0 ? List.of(sdk, stub) : List.of(stub, sdk)) {
          load(threads, way, round);
        }
      }
    } finally {
      threads.shutdownNow();
    }
    for (long end = System.nanoTime() + LONE_TIME.toNanos(); System.nanoTime() - end < 0;) {
      for (Way way : List.of(sdk, stub, stub, sdk)) {
        TransferRequest request = transfer();
        long start = System.nanoTime();
        way.pay().accept(request);
        way.latencyMicros().add((System.nanoTime() - start) / 1e3);
      }
    }
    report("Servers' CPU for a transfer, " + CALLERS + " callers", sdk.cpuMicros(), stub.cpuMicros());
    report("Latency of one caller", sdk.latencyMicros(), stub.latencyMicros());
  }

  private void load(ExecutorService threads, Way way, int round) throws Exception {
    Duration cpuBefore = servers.cpu();
    long start = System.nanoTime();
    Callable<Long> caller = () -> {
      long posted = 0;
      for (; System.nanoTime() - start < TURN.toNanos(); posted++) {
        way.pay().accept(transfer());
      }
      return posted;
    };
    long posted = 0;
    for (Future<Long> result : threads.invokeAll(Collections.nCopies(CALLERS, caller))) {
      posted += result.get();
    }
    double micros = servers.cpu().minus(cpuBefore).toNanos() / 1e3 / posted;
    double rate = posted * 1e9 / (System.nanoTime() - start);
    String turn = round == 0 ? "warm-up" : "round " + round;
    System.out.printf("%-8s %-4s %8.0f transfers/s %8.1f us of CPU each%n", turn, way.name(), rate, micros);
    if (round > 0) {
      way.cpuMicros().add(micros);
    }
  }

  private TransferRequest transfer() {
    int payer = ThreadLocalRandom.current().nextInt(ACCOUNTS);
    int payee = (payer + ThreadLocalRandom.current().nextInt(1, ACCOUNTS)) % ACCOUNTS;
    return Accounts.transfer(accounts.get(payer), accounts.get(payee), 1).setIdempotencyKey(IdempotencyKeys.create()).build();
  }

  private static void report(String what, List<Double> sdk, List<Double> stub) {
    System.out.printf("%s (median of %d): SDK %.1f us, stub %.1f us, ratio %.2f%n",
        what, sdk.size(), median(sdk), median(stub), median(sdk) / median(stub));
  }

  private static double median(List<Double> values) {
    return values.stream().sorted().toList().get(values.size() / 2);
  }
}
