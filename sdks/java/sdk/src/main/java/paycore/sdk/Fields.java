package paycore.sdk;

import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Message;

/** Reads and sets the fields that many messages have in common, by name. */
final class Fields {
  private Fields() {}

  static boolean exists(Message message, String name) {
    return field(message, name) != null;
  }

  static Object get(Message message, String name) {
    return message.getField(field(message, name));
  }

  static String text(Message message, String name) {
    return (String) get(message, name);
  }

  @SuppressWarnings("unchecked") // A message's builder builds the same class.
  static <M extends Message> M with(M message, String name, Object value) {
    return (M) message.toBuilder().setField(field(message, name), value).build();
  }

  private static FieldDescriptor field(Message message, String name) {
    return message.getDescriptorForType().findFieldByName(name);
  }
}
