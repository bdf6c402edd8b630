package paycore.outside;

import java.io.IOException;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** A running {@code paycore demo}, and what it has printed. */
final class Demo implements AutoCloseable {
  final Processes processes = new Processes();

  Demo(String... flags) throws IOException, InterruptedException {
    boolean hasStarted = false;
    try {
      processes.start("demo", ("demo --random-ports " + String.join(" ", flags)).strip());
      processes.until("the demo starts", () -> processes.log("demo").contains("Ctrl-C"));
      hasStarted = true;
    } finally {
      if (!hasStarted) {
        processes.close();
      }
    }
  }

  String url() {
    return printed("--endpoint (\\S+)");
  }

  /** The first group of the pattern. */
  String printed(String pattern) {
    Matcher matcher = Pattern.compile(pattern).matcher(processes.log("demo"));
    if (!matcher.find()) {
      throw new IllegalStateException("the demo has not printed " + pattern + ":\n" + processes.log("demo"));
    }
    return matcher.group(1);
  }

  @Override
  public void close() throws IOException {
    processes.close();
  }
}
