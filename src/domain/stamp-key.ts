/** The length of the key by which a log entry, a receipt and an agent refer to a stamp. */
export const stampKeyBytes = 16
