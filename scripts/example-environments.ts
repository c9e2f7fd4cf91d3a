/** `npm run example environments`: a bad value breaks only dev and is rolled back, and a good one is promoted to prod. */
import { runCommand, setConnections, startAgent, startShop, type Shop } from './example-shop.ts'

async function deploy(namespace: string, port: number): Promise<Shop> {
  await runCommand(`namespace create -name=${namespace}`)
  await runCommand(`kv sync -namespace=${namespace} ./shop config/shop`)
  return startShop(port)
}

export async function tellEnvironmentsStory(): Promise<void> {
  const ports = await startAgent('dev', 'prod')
  setConnections(10)
  const shops = { dev: await deploy('dev', ports.dev), prod: await deploy('prod', ports.prod) }

  console.log('"shop" runs in dev and prod, with the same IDs and the same key. First, a typo in dev:')
  const sync = 'kv sync -show-values -service=shop'
  setConnections(0)
  await runCommand(`${sync} -namespace=dev -verify=5m -grace=2s ./shop config/shop`, 4)
  await shops.dev.untilHealthy()

  console.log('Dev has recovered. Now the intended value:')
  setConnections(20)
  await runCommand(`${sync} -namespace=dev -verify=2s ./shop config/shop`)
  console.log('It works in dev, so promote it:')
  await runCommand(`${sync} -source-namespace=dev -namespace=prod -verify=2s kv:config/shop config/shop`)
  console.log('A command that forgets its namespace is refused:')
  await runCommand('kv delete config/shop/pool.json', 1)
  for (const [name, { settings }] of Object.entries(shops))
    console.log(`The instances in ${name} have seen the values ${[...settings].join(', ')}.`)
}
