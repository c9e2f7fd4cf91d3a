/** The newest Kubernetes accepts the example. The suite `kubernetes` runs it. */
import { execFileSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'

const project = join(import.meta.dirname, '../..')
const examples = join(project, 'examples')
const schemas = join(project, '.peers/kubernetes-validate')

test('kubernetes.yaml follows the schemas of Kubernetes', () => {
  if (!existsSync(schemas)) {
    const order = ['-m', 'pip', 'install', '--quiet', `--target=${schemas}`, 'kubernetes-validate==1.37.0']
    execFileSync('python3', order, { stdio: 'inherit' })
  }
  const said = execFileSync(
    'sh',
    ['-c', 'exec python3 -m kubernetes_validate --strict "$1" 2>&1', 'sh', join(examples, 'kubernetes.yaml')],
    { encoding: 'utf8', env: { ...process.env, PYTHONPATH: schemas } },
  )
  expect(said.match(/ passed for resource /g)).toHaveLength(5)
})
