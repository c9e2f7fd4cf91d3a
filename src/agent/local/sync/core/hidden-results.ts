/**
 * Reports health for services whose token is rejected, and which the agent's own token may not read. The
 * agent cannot see which of their checks the catalog has, and one unknown check fails a whole request, so it
 * sends each alone. One object lasts from one read to the next.
 *
 * Accepted results stay out of the known contents. There, a check without its service would be removed by a
 * request of its own, and a dead instance would be healthy until its own removal arrives.
 */
import type { CheckData } from '../../../../state/records.ts'
import type { CatalogChange, NodeContents } from './compare.ts'

export class HiddenResults {
  /** By check ID. */
  readonly #answers = new Map<string, CheckData | 'refused'>()

  /**
   * The next check of a denied change to send. Failures go first, so that the instance is not healthy in
   * between.
   */
  nextIn(change: CatalogChange, known: NodeContents): CheckData | undefined {
    if (change.kind !== 'register') return undefined
    const isHidden = ({ serviceId }: CheckData): boolean => serviceId !== '' && !known.services.has(serviceId)
    const due = change.checks.filter((check) => isHidden(check) && this.#isNews(check))
    return due.find(({ status }) => status === 'critical') ?? due[0]
  }

  note(check: CheckData, { isAccepted }: { readonly isAccepted: boolean }): void {
    this.#answers.set(check.id, isAccepted ? check : 'refused')
  }

  forget(checkId: string): void {
    this.#answers.delete(checkId)
  }

  /**
   * A refused check would be refused again until the next read. Output can change with every run, so only the
   * first is sent, which explains the status.
   */
  #isNews({ id, status, output }: CheckData): boolean {
    const last = this.#answers.get(id)
    return last !== 'refused' && (last?.status !== status || (last.output === '' && output !== ''))
  }
}
