package paycore.outside;

import io.grpc.Grpc;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.StatusRuntimeException;
import io.grpc.TlsChannelCredentials;
import io.grpc.stub.MetadataUtils;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import paycore.sdk.IdempotencyKeys;
import paycore.sdk.PaycoreClient;
import paycore.sdk.PaycoreException;
import paycore.v1.PaymentsGrpc;
import paycore.v1.PaymentsOuterClass.TransferRequest;

/** Compares the SDK with the generated blocking stub, in turns, on three nodes and a gateway over TLS. Run it with sdks/java/measure. */
public final class Benchmark {
  private static final int CALLERS = 1_000;
  private static final int ACCOUNTS = 1_000;
  private static final long OPENING = 1_000_000_000;
  private static final int PAIRS = 3;

  /** Of one way under load. A pair of latencies takes as long. */
  private static final Duration TURN = Duration.ofMillis(Long.getLong("turn.ms", 8_000));

  private record Way(String name, Consumer<TransferRequest> pay) {}

  private final Processes servers;
  private final List<String> accounts;

  private Benchmark(Processes servers, List<String> accounts) {
    this.servers = servers;
    this.accounts = accounts;
  }

  /** Prints each pair of turns, and then the median ratios. */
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
    List<Double> cpu = new ArrayList<>();
    ExecutorService threads = Executors.newFixedThreadPool(CALLERS);
    try {
      cpuMicros(threads, sdk, "warm-up");
      cpuMicros(threads, stub, "warm-up");
      for (int pair = 1; pair <= PAIRS; pair++) {
        Map<Way, Double> micros = new HashMap<>();
        for (Way way : pair % 2 == 0 ? List.of(sdk, stub) : List.of(stub, sdk)) {
          micros.put(way, cpuMicros(threads, way, "pair " + pair));
        }
        cpu.add(micros.get(sdk) / micros.get(stub));
      }
    } finally {
      threads.shutdownNow();
    }
    latencyRatio(sdk, stub, "warm-up");
    List<Double> latency = IntStream.rangeClosed(1, PAIRS).mapToObj(pair -> latencyRatio(sdk, stub, "pair " + pair)).toList();
    report("Servers' CPU for a transfer, " + CALLERS + " callers", cpu);
    report("Latency of one caller", latency);
  }

  /** The servers' CPU for each posted transfer, while all callers pay for one turn. */
  private double cpuMicros(ExecutorService threads, Way way, String label) throws Exception {
    CountDownLatch ready = new CountDownLatch(CALLERS);
    CompletableFuture<Long> started = new CompletableFuture<>();
    LongAdder failed = new LongAdder();
    Callable<Long> caller = () -> {
      ready.countDown();
      long start = started.get();
      long posted = 0;
      while (System.nanoTime() - start < TURN.toNanos()) {
        try {
          way.pay().accept(transfer());
          posted++;
        } catch (StatusRuntimeException | PaycoreException e) {
          failed.increment();
        }
      }
      return posted;
    };
    List<Future<Long>> results = Collections.nCopies(CALLERS, caller).stream().map(threads::submit).toList();
    ready.await();
    Duration cpuBefore = servers.cpu();
    long start = System.nanoTime();
    started.complete(start);
    long posted = 0;
    for (Future<Long> result : results) {
      posted += result.get();
    }
    if (posted == 0) {
      throw new IllegalStateException(way.name() + " posted nothing, and " + failed + " calls failed");
    }
    double micros = servers.cpu().minus(cpuBefore).toNanos() / 1e3 / posted;
    double rate = posted * 1e9 / (System.nanoTime() - start);
    System.out.printf("%-8s %-4s %8.0f transfers/s %8.1f us of CPU each, %d failed%n", label, way.name(), rate, micros, failed.sum());
    return micros;
  }

  /** The two ways alternate call by call, so that a drift of the disk's speed hits both. */
  private double latencyRatio(Way sdk, Way stub, String label) {
    Map<Way, List<Double>> micros = Map.of(sdk, new ArrayList<>(), stub, new ArrayList<>());
    for (long end = System.nanoTime() + TURN.toNanos(); System.nanoTime() - end < 0;) {
      for (Way way : List.of(sdk, stub, stub, sdk)) {
        TransferRequest request = transfer();
        long start = System.nanoTime();
        way.pay().accept(request);
        micros.get(way).add((System.nanoTime() - start) / 1e3);
      }
    }
    double ours = median(micros.get(sdk));
    double bare = median(micros.get(stub));
    System.out.printf("%-8s one caller, median of %d calls: SDK %.0f us, stub %.0f us%n", label, micros.get(sdk).size(), ours, bare);
    return ours / bare;
  }

  private TransferRequest transfer() {
    int payer = ThreadLocalRandom.current().nextInt(ACCOUNTS);
    int payee = (payer + ThreadLocalRandom.current().nextInt(1, ACCOUNTS)) % ACCOUNTS;
    return Accounts.transfer(accounts.get(payer), accounts.get(payee), 1).setIdempotencyKey(IdempotencyKeys.create()).build();
  }

  private static void report(String what, List<Double> ratios) {
    System.out.printf("%s, SDK / stub: %.2f, the median of %s%n", what, median(ratios), ratios.stream().map("%.2f"::formatted).toList());
  }

  private static double median(List<Double> values) {
    return values.stream().sorted().toList().get(values.size() / 2);
  }
}
