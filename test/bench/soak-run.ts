/** A complete run of the soak, for tests of its verdict. */
import { Outcomes } from '../../bench/soak/outcomes.ts'
import { fullPlan, type Run, type Usage } from '../../bench/soak/verdict.ts'

const steady: Usage = {
  'data MB': 30,
  'code MB': 15,
  'buffers MB': 2,
  'resident MB': 170,
  'snapshot KB': 500,
  descriptors: 50,
}

/** One server without failures. Where `usageAt` says nothing, its usage is steady. */
export function runWith(usageAt: (minute: number) => Partial<Usage> = () => ({}), minutes = 60): Run {
  const samples = Array.from({ length: minutes }, (_, at) => ({ ...steady, ...usageAt(at + 1) }))
  return {
    plan: { ...fullPlan, minutes },
    isInterrupted: false,
    series: [{ agent: 'server 1', isServer: true, samples }],
    leaders: samples.map(() => 'server 1'),
    outcomes: new Outcomes(),
    notifications: 1,
  }
}
