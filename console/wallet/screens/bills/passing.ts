/**
 * Whether a posting or a summary line is the card's side of a payment by card, or of its refund.
 * That money only passes through the balance. The posting with the payee is the one that counts.
 */
export const isPassing = ({ repayment_kind }: { repayment_kind?: string }) => repayment_kind === 'payment' || repayment_kind === 'refund';
