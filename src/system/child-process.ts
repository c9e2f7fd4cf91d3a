/** Agents start every program through this module, so that none inherits their files. */
import type * as ChildProcesses from 'node:child_process'
import { readdirSync } from 'node:fs'
import { getBuiltinModule } from 'node:process'
import { loadCloseRange, loadFcntl } from './node-internals/libc.ts'
import { processLocal } from '../base/process-local.ts'

/** Constants of Linux. */
const [rangeCloseOnExec, setFlags, closeOnExec] = [4, 2, 1]
const [firstFile, lastFile] = [3, 0xffff_ffff]

const files = processLocal((): { mayLeak: boolean; hide?: () => void } => ({ mayLeak: false }))

/**
 * Unlike Node.js, a native library may open files without close-on-exec, at any time. Other processes leave their descriptors alone,
 * because a command may have to pass on those of its caller.
 */
export function noteNativeFiles(): void {
  files.mayLeak = process.platform === 'linux'
}

/** Call it for each start of a program. Loaded lazily, because most commands start none. */
export function childProcess(): typeof ChildProcesses {
  if (files.mayLeak) {
    files.hide ??= working(markRange) ?? working(markEach) ?? (() => {})
    files.hide()
  }
  return getBuiltinModule('node:child_process')
}

/** Undefined if this system, or this release of Node.js, lacks the call. */
function working(load: () => () => boolean): (() => void) | undefined {
  try {
    const mark = load()
    return mark() ? mark : undefined
  } catch {
    return undefined
  }
}

function markRange(): () => boolean {
  const closeRange = loadCloseRange()
  return () => closeRange(firstFile, lastFile, rangeCloseOnExec) === 0
}

/** Takes longer with each connection. */
function markEach(): () => boolean {
  const fcntl = loadFcntl()
  return () => {
    for (const file of openFiles()) if (file >= firstFile) fcntl(file, setFlags, closeOnExec)
    return true
  }
}

function openFiles(): readonly number[] {
  try {
    return readdirSync('/proc/self/fd').map(Number)
  } catch {
    return [] // If no descriptor is free, the start of the program reports that.
  }
}
