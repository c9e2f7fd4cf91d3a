/** The clocks of the running process. */
import { isSimulating, kernel } from './kernel.ts'

const RealDate = Date
const startOfRunMs = Date.UTC(2027, 0, 4)

export function wallMs(): number {
  // A library may have kept this function.
  if (!isSimulating()) return RealDate.now()
  const { nowMs, current } = kernel()
  return Math.floor(startOfRunMs + nowMs + (current?.machine.clockOffsetMs ?? 0))
}

export function monotonicMs(): number {
  const { nowMs, current } = kernel()
  return current ? nowMs - current.startedMs : 0
}

/** Makes real dates, so that `instanceof` holds for those from before and after the run. */
export function SimulatedDate(...given: unknown[]): unknown {
  if (!new.target) return new RealDate(wallMs()).toString()
  const target = new.target === SimulatedDate ? RealDate : new.target
  return Reflect.construct(RealDate, given.length > 0 ? given : [wallMs()], target)
}
Object.assign(SimulatedDate, { prototype: RealDate.prototype, now: wallMs, parse: Date.parse, UTC: Date.UTC })
