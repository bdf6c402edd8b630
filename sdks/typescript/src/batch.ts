/** Gathers the outcomes of a batch or a payroll over its attempts. */

import type { Schemas } from "./generated/schemas.js";
import { decode, stringify } from "./json.js";

type Outcome = Schemas["Outcome"];

function failureOf(outcome: Outcome | undefined): Schemas["Failed"] | undefined {
  return outcome && "failed" in outcome ? outcome.failed : undefined;
}

/** The open items are those that failed and may be retried. */
export class Batch {
  /** Each item's latest. */
  outcomes: Outcome[] = [];
  readonly #body: string;
  #open: number[] = [];
  /** A payroll's rows must add up to its total, so it is resent whole. */
  #isWhole = true;
  #wasLost = false;

  constructor(body: string) {
    this.#body = body;
  }

  /** The open items may have been applied, whatever their next attempt says. */
  loseAnswer(): void {
    this.#wasLost = true;
  }

  /** Takes an attempt's outcomes. Returns the failure of the first item that stays open, if any. */
  take(outcomes: Outcome[]): Schemas["Failed"] | undefined {
    if (this.outcomes.length === 0) [this.outcomes, this.#open] = [[...outcomes], [...outcomes.keys()]];
    for (const [sent, place] of this.#open.entries()) {
      const outcome = outcomes[this.#isWhole ? place : sent];
      const failed = failureOf(outcome);
      if (failed && (this.#wasLost || failureOf(this.outcomes[place])?.outcome_unknown)) failed.outcome_unknown = true;
      if (outcome) this.outcomes[place] = outcome;
    }
    this.#open = this.#open.filter((place) => failureOf(this.outcomes[place])?.retryable);
    return failureOf(this.outcomes[this.#open[0] ?? -1]);
  }

  /** The body of the next attempt. */
  rest(): string {
    const body = decode(this.#body) as { requests?: unknown[] };
    const { requests } = body;
    if (!requests) return this.#body;
    this.#isWhole = false;
    return stringify({ ...body, requests: this.#open.map((place) => requests[place]) });
  }
}
