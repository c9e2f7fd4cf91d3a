/** The files of the web UI, which are kept in memory. */
import { globSync, readFileSync, statSync } from 'node:fs'
import { extname, join } from 'node:path'
import type { ApiReply } from '../../ports/request.ts'
import type { Tools } from '../../ports/tools.ts'
import { failure } from '../../base/failure.ts'
import { errorReply, movedReply, textReply } from '../replies.ts'

export interface UiFile {
  /** The `Content-Type`. */
  readonly type: string
  readonly body: Buffer
  /** Part of the operator's own page, which may load anything. */
  readonly foreign?: true
}

/** By URL path. The page itself is at the path that ends with a slash: `/ui/`. */
export type UiFiles = ReadonlyMap<string, UiFile>

const defaultPath = '/ui/'
const types: Readonly<Record<string, string>> = {
  '.html': 'text/html; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.mjs': 'text/javascript; charset=utf-8',
  '.svg': 'image/svg+xml',
  '.png': 'image/png',
  '.ico': 'image/x-icon',
  '.json': 'application/json',
  '.txt': 'text/plain; charset=utf-8',
  '.woff2': 'font/woff2',
}

interface UiSettings {
  /** Path of the page, e.g. `/ui/`. */
  readonly path?: string
  /** Directory with the operator's own page; undefined: the built-in one. */
  readonly folder?: string | undefined
  /** With it, a failure to build the built-in page is logged instead of thrown, because the agent works without it. */
  readonly log?: Pick<Tools['log'], 'error'>
}

/** Reads all files once. */
export async function loadUiFiles({ path = defaultPath, folder, log }: UiSettings = {}): Promise<UiFiles> {
  const places = new Map([
    ['index.html', path],
    // Search engines only look for this file at the root.
    ['robots.txt', '/robots.txt'],
  ])
  const files = folder === undefined ? await readBuiltIn(log) : readFolder(folder)
  return new Map(
    [...files].map(([name, content]) => {
      const type = types[extname(name)] ?? 'application/octet-stream'
      const file: UiFile =
        folder === undefined
          ? { type, body: name === 'index.html' ? moved(content, path) : content }
          : { type, body: content, foreign: true }
      return [places.get(name) ?? path + name, file]
    }),
  )
}

/** Only an agent that runs from the sources builds the page. The bundler's native part is an optional package. */
async function readBuiltIn(log: UiSettings['log']): Promise<ReadonlyMap<string, Buffer>> {
  try {
    return await (await import('./own-page.ts')).readOwnPage()
  } catch (error) {
    if (!log) throw error
    const remedy = 'run "npm ci" without --omit=optional in the source directory, and restart the agent'
    log.error(`could not build the web UI; ${remedy}`, { reason: (error as Error).message.slice(0, 1_000) })
    return new Map([
      [
        'index.html',
        Buffer.from('The agent could not build the web UI. Its log has the reason and the remedy.'),
      ],
    ])
  }
}

function readFolder(folder: string): ReadonlyMap<string, Buffer> {
  const isFile = (name: string): boolean =>
    statSync(join(folder, name), { throwIfNoEntry: false })?.isFile() === true
  const names = globSync('**', { cwd: folder }).filter(isFile)
  return new Map(names.map((name) => [name, readFileSync(join(folder, name))]))
}

/** Rewrites URLs for a different base path. The modules find it in their own URL. */
function moved(body: Buffer, path: string): Buffer {
  return path === defaultPath ? body : Buffer.from(body.toString().replaceAll(/(?<=["'`])\/ui\//g, path))
}

/** Only allows our own files to run, style, load or frame anything, whatever the stored data contains. */
const headers = {
  'Content-Security-Policy':
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
    "base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
  'X-Content-Type-Options': 'nosniff',
  'Referrer-Policy': 'no-referrer',
  'Cache-Control': 'no-cache',
}

/** Whether the page shows one of its views at this path, or it is one of its files. */
export function isOfPage(ui: UiFiles | undefined, path: string, pagePath: string): boolean {
  return ui !== undefined && path.startsWith(pagePath)
}

/** Handles paths that are not under `/v1/`. */
export function uiReply(ui: UiFiles | undefined, path: string, pagePath = defaultPath): ApiReply {
  const file = ui?.get(path) ?? (isOfPage(ui, path, pagePath) ? ui?.get(pagePath) : undefined)
  if (file) {
    const own = file.foreign ? {} : headers
    return { status: 200, headers: { 'Content-Type': file.type, ...own }, body: file.body }
  }
  if (ui && path === '/') return { ...movedReply(pagePath, ''), status: 301 }
  if (ui && `${path}/` === pagePath) return movedReply(pagePath, '')
  if (path === '/') {
    const remedy = 'To enable, set ui_config.enabled=true in the agent configuration and restart.'
    return textReply(200, `Consul Agent: UI disabled. ${remedy}`)
  }
  const reason = `Invalid URL path: if attempting to use the HTTP API, ensure the path starts with '/v1/'\n`
  return errorReply(failure('api.not-found', { reason }))
}
