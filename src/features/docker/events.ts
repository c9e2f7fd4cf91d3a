/** Reads the engine's stream of events, which has one JSON object on each line. */
import { isExitCode } from '../../domain/ending.ts'
import type { Exit } from './endings.ts'

export interface ContainerEvent {
  readonly id: string
  readonly action: string
  /** Only set for `kill` events. Podman does not report the signal. */
  readonly signal: string
  /** Only set for `die` events. */
  readonly exit: Exit
  /** The container's labels, beside the event's own details. */
  readonly attributes: Readonly<Record<string, string>>
}

interface EngineEvent {
  readonly Type?: string
  readonly Action?: string
  readonly Actor?: { readonly ID?: string; readonly Attributes?: Readonly<Record<string, string>> | null }
}

/** Podman's names for events. Its filter only knows these, although it reports `died` as `die`. */
const synonyms = new Map([
  ['died', 'die'],
  ['remove', 'destroy'],
])
const networkActions = ['connect', 'disconnect']
const actions = [
  ...'start kill stop oom die destroy pause unpause rename health_status'.split(' '),
  ...networkActions,
  ...synonyms.keys(),
]
const filters = JSON.stringify({ type: ['container', 'network'], event: actions })
export const eventsPath = `/events?filters=${encodeURIComponent(filters)}`

/** Each event includes all of its container's labels. */
const lineCharactersMax = 4 * 1_048_576

export async function readEvents(
  chunks: AsyncIterable<string>,
  take: (event: ContainerEvent) => void,
): Promise<void> {
  let rest = ''
  for await (const chunk of chunks) {
    const lines = chunk.split('\n')
    lines[0] = rest + lines[0]
    rest = lines.pop() as string
    if (rest.length > lineCharactersMax)
      throw new Error(`an event has more than ${lineCharactersMax} characters`)
    for (const event of lines.map(parseEvent)) if (event) take(event)
  }
}

/** Skips unreadable events, because the next full comparison picks up the change. */
function parseEvent(line: string): ContainerEvent | undefined {
  try {
    const { Type, Action = '', Actor } = JSON.parse(line) as EngineEvent
    if (Type === 'network' && !networkActions.includes(Action)) return undefined
    // In network events, the actor is the network in Docker, but the container in Podman.
    const id = (Type === 'network' && Actor?.Attributes?.['container']) || Actor?.ID
    if (!id) return undefined
    const attributes = Actor?.Attributes ?? {}
    const { signal = '', name = id, containerExitCode, exitCode: code = containerExitCode } = attributes
    const exitCode = isExitCode(Number(code)) ? Number(code) : undefined
    const action = synonyms.get(Action) ?? Action
    return { id, action, signal: String(signal), exit: { name: String(name), exitCode }, attributes }
  } catch {
    return undefined
  }
}
