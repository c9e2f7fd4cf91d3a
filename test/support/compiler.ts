import { join } from 'node:path'
import { API, type Project } from 'typescript/sync'

/** Lets `use` ask the compiler about types. `config` is relative to the repository. */
export function withProject<Result>(config: string, use: (project: Project) => Result): Result {
  const root = join(import.meta.dirname, '../..')
  const api = new API({ cwd: root })
  try {
    const [project] = api.createSnapshot({ openProjects: [join(root, config)] }).getProjects()
    if (!project) throw new Error(`the compiler cannot open ${config}`)
    return use(project)
  } finally {
    api.close()
  }
}
