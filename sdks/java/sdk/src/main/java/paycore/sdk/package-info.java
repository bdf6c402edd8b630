/**
 * A client of paycore's gRPC API. Start with {@link paycore.sdk.PaycoreClient}.
 *
 * <p>A request becomes an {@code Operation} once, with its key and signature. A {@code Call} makes attempts until the ledger answers,
 * and {@code Retries} chooses their gateways and pauses. A {@code Gateway} sends an attempt in a frame of its {@code Session}, or as an
 * {@code Exchange} of its own. Three invariants hold throughout:
 *
 * <ol>
 *   <li>Every attempt of a call has the same key and the same fields.
 *   <li>An attempt is reported as not applied only if it never left the process, or the gateway said so.
 *   <li>After an attempt with an unknown outcome, only the ledger's own answer makes the outcome known.
 * </ol>
 */
package paycore.sdk;
