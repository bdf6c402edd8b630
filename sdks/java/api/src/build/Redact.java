import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** A step of the build: makes protoc's classes with a sensitive field, and their builders, use {@code Redaction}. */
final class Redact {
  private static final Pattern MESSAGE = Pattern.compile("(?ms)^message (\\w+) \\{$(.*?)^\\}");
  private static final Pattern SENSITIVE = Pattern.compile("\\bsensitive(:| =) true");
  private static final String OVERRIDE = "@java.lang.Override"
      + " public java.util.Map<com.google.protobuf.Descriptors.FieldDescriptor, java.lang.Object> getAllFields() {"
      + " return Redaction.whilePrinting(super.getAllFields()); }";

  private Redact() {}

  /** Takes the folder of the protos, and that of the generated sources. A second run changes nothing. */
  static void main(String[] folders) throws IOException {
    StringBuilder protos = new StringBuilder();
    for (Path proto : files(folders[0])) {
      protos.append(Files.readString(proto));
    }
    List<String> messages = MESSAGE.matcher(protos).results()
        .filter(message -> SENSITIVE.matcher(message.group(2)).find())
        .map(message -> message.group(1))
        .toList();
    String names = String.join("|", messages);
    var point = Pattern.compile("// @@protoc_insertion_point\\((class|builder)_scope:paycore\\.v1\\.(" + names + ")\\)");
    for (Path source : files(folders[1])) {
      var points = point.matcher(Files.readString(source));
      if (points.find()) {
        Files.writeString(source, points.replaceAll(OVERRIDE));
      }
    }
  }

  private static List<Path> files(String folder) throws IOException {
    try (Stream<Path> files = Files.list(Path.of(folder))) {
      return files.toList();
    }
  }
}
