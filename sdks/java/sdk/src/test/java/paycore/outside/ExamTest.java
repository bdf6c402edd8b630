package paycore.outside;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledIfEnvironmentVariable;
import org.junit.jupiter.api.io.TempDir;

@EnabledIfEnvironmentVariable(named = "PAYCORE", matches = ".+")
class ExamTest {
  /** A lost answer, and a program that is killed after paying. {@code PAYCORE_FULL=1} plays every scenario. */
  private static final List<String> SAMPLE = List.of("--only", "3,13");

  @Test
  @Timeout(600)
  void aProgramOnTheSdkPasses(@TempDir Path folder) throws Exception {
    List<String> command = new ArrayList<>(List.of(System.getenv("PAYCORE"), "sandbox", "exam"));
    if (!"1".equals(System.getenv("PAYCORE_FULL"))) {
      command.addAll(SAMPLE);
    }
    command.add("--");
    command.addAll(List.of(Path.of(System.getProperty("java.home"), "bin", "java").toString(), "-XX:TieredStopAtLevel=1"));
    command.addAll(List.of("-XX:+UseSerialGC", "-cp", System.getProperty("java.class.path"), ExamProgram.class.getName()));
    Path report = folder.resolve("report");
    Process exam = new ProcessBuilder(command).redirectErrorStream(true).redirectOutput(report.toFile()).start();
    try {
      assertEquals(0, exam.waitFor(), "the exit code of the exam");
    } finally {
      exam.destroy();
      System.out.print(Files.readString(report));
    }
  }
}
