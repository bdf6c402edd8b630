/** A program that passes `paycore sandbox exam`. */

import { text } from "node:stream/consumers";

import { Client, OutcomeUnknownError, RejectedError, UnavailableError } from "paycore";

const client = new Client(process.env.PAYCORE_EXAM_HTTP!.split(","), { apiKey: process.env.PAYCORE_API_KEY! });

async function pay(line: string): Promise<void> {
  const [order, payer, payee, amount, currency] = line.split(" ");
  const transfer = { debit_account: payer, credit_account: payee, amount: { amount: BigInt(amount), currency } };
  for (;;) {
    try {
      // The order's id is its key, so a restart sends the same one.
      await client.transfer(transfer, { idempotencyKey: order });
      return console.log(`${order} paid`);
    } catch (error) {
      if (error instanceof RejectedError) return console.log(`${order} rejected`);
      // After these two the client has retried until its time-out, and the order is still open.
      if (!(error instanceof OutcomeUnknownError || error instanceof UnavailableError)) throw error;
    }
  }
}

await Promise.all((await text(process.stdin)).trim().split("\n").map(pay));
