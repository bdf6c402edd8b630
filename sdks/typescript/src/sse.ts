/** Server-sent events. */

/** A message of a stream. Pass its `id` as `lastEventId` to resume after it. */
export interface Message<T> {
  id: string | undefined;
  event: string;
  data: T;
}

/** The complete messages of a stream. One without data may still carry an id. */
export async function* readMessages(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Message<string>, void> {
  const decoder = new TextDecoder();
  const fields = new Map<string, string>();
  let data: string[] = [];
  let rest = "";
  for await (const chunk of chunks) {
    const lines = (rest + decoder.decode(chunk, { stream: true })).split(/\r?\n/);
    rest = lines.pop() ?? "";
    for (const line of lines) {
      const [, name = "", value = ""] = /^([^:]*):? ?(.*)$/s.exec(line) ?? [];
      if (line === "") {
        yield { id: fields.get("id"), event: fields.get("event") ?? "message", data: data.join("\n") };
        fields.clear();
        data = [];
      } else if (name === "data") {
        data.push(value);
      } else {
        fields.set(name, value);
      }
    }
  }
}
