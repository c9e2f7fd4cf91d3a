import { cpSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'vitest'
import { exclusively } from '../../support/port-lock.ts'
import { endOf } from '../program.ts'

/** Returns the arguments of `java`. It builds a copy, because another test may be running the original's archive. */
export async function buildOrders(folder: string) {
  const project = join(folder, 'spring')
  for (const part of ['pom.xml', 'src'])
    cpSync(join(import.meta.dirname, '../spring', part), join(project, part), { recursive: true })
  const { code, output } = await exclusively('the repository of Maven', () =>
    endOf('mvn', ['--quiet', '--batch-mode', `--file=${project}`, 'package']),
  )
  expect(code, output).toBe(0)
  return [
    '-Xmx128m',
    '-XX:TieredStopAtLevel=1',
    '-jar',
    join(project, 'target/orders-1.jar'),
    '--spring.cloud.consul.discovery.instance-id=orders',
    '--spring.cloud.consul.discovery.query-passing=true',
  ]
}
