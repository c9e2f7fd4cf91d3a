/** Hands out loopback subnets, so that tests can use the standard ports at the same time. */
import { randomInt } from 'node:crypto'
import { tryLock } from './port-lock.ts'

/** Whoever listens on this port of the last host owns the subnet. */
const lock = { host: 254, port: 8299 }
const attemptsMax = 100

/**
 * Returns the first three parts of an address, such as `127.3.42`. No other test on this machine gets the subnet until
 * this process ends. It is never in 127.0.0.0/16, which `npm start` and unit tests use.
 */
export async function claimNet(): Promise<string> {
  for (let attempt = 0; attempt < attemptsMax; attempt++) {
    // Random, so that a subnet is rarely used again right after its last owner.
    const net = `127.${randomInt(1, 10)}.${randomInt(10, 100)}`
    if (await tryLock(`${net}.${lock.host}`, lock.port)) return net
  }
  throw new Error(`no free loopback subnet after ${attemptsMax} attempts; stop other test runs`)
}
