/** An independent cluster on the same network, with the same datacenter name and no gossip key. Nothing is promised about it. */
import type { Machine } from '../host/world.ts'
import type { Run } from '../run.ts'

const serverAddress = '10.3.0.1'

export const isNeighbour = (node: string): boolean => node.startsWith('neighbour-')

export class Neighbour {
  readonly #run: Run
  readonly #machines: Machine[] = []

  constructor(run: Run) {
    this.#run = run
  }

  async found(): Promise<void> {
    this.#start({ server: true, bootstrap_expect: 1, ports: { serf_wan: -1 } })
    this.addClient()
    await this.#run.world.sleep(5_000)
  }

  addClient(): void {
    this.#start({ retry_join: [serverAddress], retry_interval: '1s' })
  }

  /** Returns the address that is free now. */
  loseClient(): string | undefined {
    const machine = this.#machines.slice(1).find(({ isOn }) => isOn)
    machine?.powerOff()
    return machine?.address
  }

  #start(settings: object): void {
    const { world, release } = this.#run
    const number = this.#machines.length + 1
    const machine = world.addMachine(`10.3.0.${number}`)
    const config = {
      node_name: `neighbour-${number}`,
      datacenter: 'east',
      data_dir: '/data',
      bind_addr: machine.address,
    }
    this.#machines.push(machine)
    machine.disk.write('/etc/agent.json', JSON.stringify({ ...config, ...settings }))
    void machine
      .startAgent(['-config-file=/etc/agent.json'], release, () => {})
      .exited.then(
        ({ crash }) => crash && this.#run.fail('no-crash', `${config.node_name} crashes: ${crash}`),
      )
  }
}
