import { readFile, statfs } from 'node:fs/promises'
import * as os from 'node:os'
import type { ApiReply } from '../../ports/request.ts'
import { jsonReply } from '../replies.ts'

/** The first group of the last match in a file of Linux. Empty if it is unknown, as in Consul. */
async function findIn(file: string, pattern: RegExp): Promise<string> {
  const text = await readFile(file, 'utf8').catch(() => '')
  return [...text.matchAll(pattern)].at(-1)?.[1] ?? ''
}

export async function readHost(): Promise<ApiReply> {
  const { bsize, blocks, bfree, bavail, files, ffree } = await statfs('/')
  const [platform, platformVersion, vendorId, fstype] = await Promise.all([
    findIn('/etc/os-release', /^ID=["']?([^"'\n]*)/gm),
    findIn('/etc/os-release', /^VERSION_ID=["']?([^"'\n]*)/gm),
    findIn('/proc/cpuinfo', /^vendor_id\s*: (.*)/gm),
    findIn('/proc/self/mounts', /^\S+ \/ (\S+)/gm),
  ])
  const [total, free] = [os.totalmem(), os.freemem()]
  const uptime = Math.floor(os.uptime())
  const nowMs = Date.now()
  return jsonReply({
    Memory: { total, available: free, used: total - free, usedPercent: (100 * (total - free)) / total, free },
    CPU: os
      .cpus()
      .map(({ model, speed }, cpu) => ({ cpu, vendorId, modelName: model, mhz: speed, cores: 1 })),
    Host: {
      hostname: os.hostname(),
      uptime,
      bootTime: Math.floor(nowMs / 1_000) - uptime,
      os: os.platform(),
      platform,
      platformVersion,
      kernelVersion: os.release(),
      kernelArch: os.machine(),
    },
    Disk: {
      path: '/',
      fstype,
      total: blocks * bsize,
      free: bavail * bsize,
      used: (blocks - bfree) * bsize,
      usedPercent: (100 * (blocks - bfree)) / (blocks - bfree + bavail),
      inodesTotal: files,
      inodesUsed: files - ffree,
      inodesFree: ffree,
      inodesUsedPercent: files === 0 ? 0 : (100 * (files - ffree)) / files,
    },
    CollectionTime: nowMs * 1e6,
    Errors: null,
  })
}
