package paycore.outside;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;

/** Processes of the binary in {@code $PAYCORE}, in a temporary directory. Closing kills them. */
final class Processes implements AutoCloseable {
  /** Generous, for a debug build on a machine that has other work. */
  static final Duration PATIENCE = Duration.ofSeconds(90);

  private static final Duration POLL_INTERVAL = Duration.ofMillis(50);

  final Path home;

  private final Map<String, Process> running = new LinkedHashMap<>();

  Processes() throws IOException {
    home = Files.createTempDirectory("paycore-java");
    // An interrupted run must not leave its servers behind.
    Runtime.getRuntime().addShutdownHook(new Thread(() -> List.copyOf(running.values()).forEach(Process::destroyForcibly)));
  }

  /** Runs a command to its end, and returns its output. */
  String run(String command) throws IOException, InterruptedException {
    start("command", command);
    Process process = running.get("command");
    if (!process.waitFor(PATIENCE.toSeconds(), TimeUnit.SECONDS) || process.exitValue() != 0) {
      throw new IllegalStateException("paycore " + command + ": " + log("command"));
    }
    running.remove("command");
    return log("command");
  }

  void start(String name, String command) throws IOException {
    List<String> line = new ArrayList<>(List.of(System.getenv("PAYCORE")));
    line.addAll(List.of(command.split(" ")));
    ProcessBuilder builder = new ProcessBuilder(line).directory(home.toFile()).redirectErrorStream(true);
    builder.environment().keySet().retainAll(List.of("PATH"));
    builder.environment().putAll(Map.of("HOME", home.toString(), "TMPDIR", home.toString()));
    running.put(name, builder.redirectOutput(home.resolve(name + ".log").toFile()).start());
  }

  String log(String name) {
    try {
      return Files.readString(home.resolve(name + ".log"));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  void until(String what, BooleanSupplier condition) throws InterruptedException {
    long deadline = System.nanoTime() + PATIENCE.toNanos();
    while (!condition.getAsBoolean()) {
      running.forEach((name, process) -> {
        if (!process.isAlive() || System.nanoTime() - deadline > 0) {
          throw new IllegalStateException("gave up waiting until " + what + "; the log of " + name + ":\n" + log(name));
        }
      });
      Thread.sleep(POLL_INTERVAL.toMillis());
    }
  }

  /** The user and system time of all that run. */
  Duration cpu() {
    return running.values().stream().map(process -> process.info().totalCpuDuration().orElseThrow()).reduce(Duration.ZERO, Duration::plus);
  }

  @Override
  public void close() throws IOException {
    running.values().forEach(process -> process.destroyForcibly().onExit().join());
    try (Stream<Path> files = Files.walk(home)) {
      for (Path file : files.sorted(Comparator.reverseOrder()).toList()) {
        Files.delete(file);
      }
    }
  }
}
