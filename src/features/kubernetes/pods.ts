/** Derives from a pod's status why it is not ready or has left its Service. Pure. */
import { endingOutputLengthMax, isExitCode, type Ending } from '../../domain/ending.ts'
import type { RawObject } from './objects.ts'

interface Exit {
  readonly exitCode?: number
  readonly reason?: string
}

interface Container {
  readonly name?: string
  readonly ready?: boolean
  readonly state?: {
    readonly running?: { readonly startedAt?: string }
    readonly terminated?: Exit
    readonly waiting?: { readonly reason?: string }
  }
  readonly lastState?: { readonly terminated?: Exit }
}

export interface RawPod extends RawObject {
  readonly status?: {
    readonly phase?: string
    readonly reason?: string
    readonly message?: string
    readonly conditions?: readonly { readonly type?: string; readonly lastTransitionTime?: string }[]
    readonly initContainerStatuses?: readonly Container[]
    readonly containerStatuses?: readonly Container[]
  }
}

/** The text names no pod, so that one transaction can remove many instances. */
export const stopped: Ending = { cause: 'stopped', output: 'the pod was stopped, or has left its Service' }

/** A graceful node shutdown gives its pods one of these reasons, with the phase `Failed`. */
const shutdownReasons = new Set(['Terminated', 'NodeShutdown'])
const ordinaryWaits = new Set(['ContainerCreating', 'PodInitializing'])
/** A node may report an exit only after it has started the container again. */
const reportMs = 30_000

/** Returns undefined while the pod is running and not terminating. `pod` is undefined if it no longer exists. */
export function endingOf(name: string, pod: RawPod | undefined): Ending | undefined {
  if (!pod || pod.metadata?.deletionTimestamp) return stopped
  const { phase, reason = '', message } = pod.status ?? {}
  if (phase === 'Succeeded' || shutdownReasons.has(reason)) return stopped
  if (phase !== 'Failed') return undefined
  const container = containersOf(pod).find(({ state }) => state?.terminated?.exitCode)
  const exitCode = container?.state?.terminated?.exitCode
  const why = [reason, message, container && faultOf(container)].filter(Boolean).join(': ')
  const output = `the pod ${name} has failed${why && `: ${why}`}`.slice(0, endingOutputLengthMax)
  return { cause: 'crashed', output, ...(isExitCode(exitCode) && { exitCode }) }
}

/** Returns undefined if the pod may just be slow. The text is stable during a restart loop, to avoid repeated writes. */
export function notReadyReasonOf(pod: RawPod): string | undefined {
  const readiness = pod.status?.conditions?.find(({ type }) => type === 'Ready')
  const unreadyAtMs = Date.parse(readiness?.lastTransitionTime ?? '')
  // Kubernetes keeps the last exit forever, even when the container has long recovered.
  const hadRecovered = ({ state }: Container): boolean =>
    unreadyAtMs - Date.parse(state?.running?.startedAt ?? '') > reportMs
  return containersOf(pod)
    .filter((container) => !hadRecovered(container))
    .map(faultOf)
    .find(Boolean)
}

const containersOf = ({ status }: RawPod): readonly Container[] =>
  [...(status?.initContainerStatuses ?? []), ...(status?.containerStatuses ?? [])].filter(
    ({ ready }) => !ready,
  )

function faultOf({ name, state, lastState }: Container): string | undefined {
  const exit = state?.terminated ?? lastState?.terminated
  if (exit) {
    const what = exit.reason === 'OOMKilled' ? 'ran out of memory' : 'exited'
    return `its container ${name} ${what} (exit code ${exit.exitCode})`
  }
  const reason = state?.waiting?.reason
  if (!reason || ordinaryWaits.has(reason)) return undefined
  return `its container ${name} cannot start (${reason === 'ImagePullBackOff' ? 'ErrImagePull' : reason})`
}
