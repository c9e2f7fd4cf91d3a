/** Every released SDK gives this reason when it drains its instance. It is part of the format. */
export const shutdownReason = 'the service is shutting down'

/**
 * Whether enabling maintenance writes its check. The first reason is kept until maintenance ends, except the
 * SDK's. A killed process leaves that one behind, and its successor ends any maintenance that has it, which
 * would include an operator's.
 */
export function setsReason(current: { readonly notes: string } | undefined, reason: string): boolean {
  return !current || (current.notes === shutdownReason && reason !== shutdownReason)
}
