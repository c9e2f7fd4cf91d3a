/**
 * Generates `src/gen/`: the types of `proto/`, and the definitions of xDS. Run it after every change of a .proto file or
 * of `envoy-api.ts`.
 */
import { execFileSync } from 'node:child_process'
import { globSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { envoyApiModule } from './envoy-api.ts'

const root = join(import.meta.dirname, '..')
const files = globSync('**/*.proto', { cwd: join(root, 'proto') }).toSorted()
const options = ['--longs=Number', '--grpcLib=@grpc/grpc-js', '--importFileExtension=.ts']
const tool = join(root, 'node_modules/.bin/proto-loader-gen-types')
const envoyApi = envoyApiModule()

rmSync(join(root, 'src/gen'), { recursive: true, force: true })
execFileSync(tool, [...options, '-I', 'proto', '-I', 'proto/consul', '-O', 'src/gen', ...files], {
  cwd: root,
  stdio: 'inherit',
})
writeFileSync(join(root, 'src/gen/envoy-api.ts'), envoyApi)
