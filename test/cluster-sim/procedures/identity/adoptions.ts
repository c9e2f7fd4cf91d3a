/** `operator adopt`, beyond the cases that need it. */
import { expect } from 'vitest'
import { isFull } from '../../../support/full.ts'
import { ip, type Procedure } from '../site.ts'
import { pointNameAt, waits } from './scenes.ts'

export const adoptionLasts: Procedure = async (site) => {
  const green = await site.threeServers()
  const blue = site.single('blue', 5).start()
  pointNameAt(site, 5)
  const [early, late] = [8, 9].map((at) =>
    site.client(`c${at}`, at, []).start({ retry_join: ['servers.example'] }),
  )
  await green[0].write('green')
  await site.world.sleep(5_000)
  for (const client of [early, late]) await client?.write('blue')
  const id = await blue.cluster()
  await green[0].adopts(id)
  await late?.stop()
  for (const server of green) await server.stop()
  for (const server of green) server.start()
  await green[0].reads('green')
  expect(await early?.read()).toBe('blue')
  pointNameAt(site, 2)
  await blue.stop()
  await early?.reads('green')
  expect(String((await green[1].ask('DELETE', `operator/adoption/${id}`)).body)).toBe('true')
  await site.world.sleep(3_000)
  if (late) await waits(site, late.start())
}

/** `HOSTS=500` measures the size that the manual states. */
export const manyHostsMove: Procedure = async (site) => {
  const count = Number(process.env['HOSTS'] ?? (isFull ? 200 : 20))
  const { world } = site
  const [blue, green] = [site.single('blue', 1).start(), site.single('green', 2).start()]
  await Promise.all([blue.write('blue'), green.write('green')])
  pointNameAt(site, 1)
  await world.sleep(5_000)
  const settings = { retry_join: ['servers.example'], services: [{ name: 'web' }] }
  const clients = Array.from({ length: count }, (_, at) => site.client(`c${at}`, 10 + at, []).start(settings))
  for (const client of clients) await client.reads('blue')
  const id = await blue.cluster()
  await blue.stop()
  pointNameAt(site, 2)
  await world.sleep(60_000)
  await green.adopts(id)
  const fromMs = world.nowMs
  const healthy = async () => (await green.json<unknown[]>('health/service/web?passing')).length
  while ((await healthy()) < count && world.nowMs < fromMs + 60_000) await world.sleep(1_000)
  if (process.env['HOSTS'])
    console.log(`${await healthy()} hosts at ${ip(2)} after ${world.nowMs - fromMs} ms`)
  expect(world.nowMs - fromMs).toBeLessThan(count > 100 ? 30_000 : 40_000)
}
