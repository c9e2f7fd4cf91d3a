/** `npm run example config`: a harmless change of configuration stays, and a bad one is rolled back. */
import { runCommand, setConnections, startAgent, startShop } from './example-shop.ts'

export async function tellConfigStory(): Promise<void> {
  await startAgent()
  setConnections(10)
  await runCommand('kv sync ./shop config/shop')
  const shop = await startShop()

  console.log('Three instances of "shop" watch that key. First, a harmless change:')
  setConnections(20)
  await runCommand('kv sync -show-values -verify=2s -service=shop ./shop config/shop')
  console.log('Now a typo that is still valid JSON:')
  setConnections(0)
  await runCommand('kv sync -show-values -verify=5m -grace=2s -service=shop ./shop config/shop', 4)
  await shop.untilHealthy()
  console.log('All three instances have the old value back, and are healthy again.')
}
