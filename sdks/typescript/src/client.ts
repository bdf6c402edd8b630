import { Operations } from "./generated/operations.js";
import { type ClientOptions, Transport } from "./transport.js";

/** A client of one cluster. */
export class Client extends Operations {
  /** `urls` are the cluster's gateways. The client stays with one until that fails, and then moves to the next. */
  constructor(urls: string | readonly string[], options: ClientOptions = {}) {
    super(new Transport(typeof urls === "string" ? urls.split(/,\s*(?=https?:\/\/)/) : urls, options));
  }
}
