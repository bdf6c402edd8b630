package paycore.sdk;

import com.google.protobuf.Message;
import java.util.Collections;
import java.util.Iterator;
import java.util.List;
import java.util.NoSuchElementException;
import java.util.function.Function;

/** The rows of all pages of a list. A page is read when the one before is used up; it may be empty although more follow. */
final class Pages<Q extends Message, R extends Message, T> implements Iterator<T> {
  private final Function<Q, R> read;
  private final Function<R, List<T>> rowsOf;
  private Iterator<T> rows = Collections.emptyIterator();

  /** The request for the next page, or null after the last. */
  private Q request;

  Pages(Q request, Function<Q, R> read, Function<R, List<T>> rowsOf) {
    this.request = request;
    this.read = read;
    this.rowsOf = rowsOf;
  }

  @Override
  public boolean hasNext() {
    while (!rows.hasNext() && request != null) {
      R page = read.apply(request);
      request = following(page);
      rows = rowsOf.apply(page).iterator();
    }
    return rows.hasNext();
  }

  @Override
  public T next() {
    if (!hasNext()) {
      throw new NoSuchElementException("the list has ended");
    }
    return rows.next();
  }

  private Q following(R page) {
    if (Fields.exists(page, "next_after")) {
      return Fields.get(page, "has_more").equals(true) ? Fields.with(request, "after", Fields.text(page, "next_after")) : null;
    }
    if (!Fields.exists(page, "next_page_token")) {
      throw new IllegalArgumentException(page.getDescriptorForType().getName() + " has no page token; use PaycoreClient.call");
    }
    String token = Fields.text(page, "next_page_token");
    if (token.isEmpty()) {
      return null;
    }
    if (Fields.exists(request, "page_token")) {
      return Fields.with(request, "page_token", token);
    }
    return Fields.with(request, "query", Fields.with((Message) Fields.get(request, "query"), "page_token", token));
  }
}
