// Package paycore is a client of paycore's gRPC API that pays each intent once.
//
// A [Client] has a method for each call of the API. It gives a write one idempotency key, and sends that key and the same
// bytes with every retry, to any of its gateways. Concurrent payments share the frames of one stream.
//
// The type of an error says whether money may have moved: see [RejectedError], [KeyInUseError], [PartlyPaidError],
// [RefusedError], [UnavailableError] and [OutcomeUnknownError]. Once an attempt may have been applied, only the ledger's answer
// settles the call. Any other error is about a later attempt alone, so the outcome stays unknown.
package paycore
