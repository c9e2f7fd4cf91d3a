import { Readable } from 'node:stream'
import { XMLBuilder, XMLParser } from 'fast-xml-parser'
import type { CloudContext } from '../../cloud/ask.ts'
import type { Bytes } from '../../archive/encryption.ts'
import { S3Client, type Bucket } from '../../cloud/s3-client.ts'
import { bucketUrl, type BucketFlags } from './bucket-url.ts'
import type { BackupStore } from './store.ts'
import { withoutTrailing } from '../../base/text-end.ts'

export interface S3Settings extends BucketFlags, Pick<Bucket, 'keys'> {
  readonly keyPrefix: string
  /** Sent with each new object. */
  readonly objectHeaders: Readonly<Record<string, string>>
}

/** A part stays in memory until S3 has it, so that it can be sent again. S3 allows 10,000 of them: 160 GB. */
const partBytes = 16 * 1_024 * 1_024
const abortMsMax = 15_000

interface Documents {
  readonly ListBucketResult?: {
    readonly Contents?: readonly { readonly Key: string }[]
    readonly IsTruncated?: string
    readonly NextContinuationToken?: string
  }
  readonly InitiateMultipartUploadResult?: { readonly UploadId?: string }
}

const parser = new XMLParser({
  parseTagValue: false,
  trimValues: false,
  // Also decodes numeric references such as `&#39;`.
  htmlEntities: true,
  isArray: (name) => name === 'Contents',
})
const parse = (text: string): Documents => parser.parse(text) as Documents

/** Keeps backups in a bucket of an S3-compatible store. */
export function s3Store(settings: S3Settings, cloud: CloudContext): BackupStore {
  const { bucket, keyPrefix, objectHeaders: headers } = settings
  const prefix = keyPrefix === '' ? '' : `${withoutTrailing(keyPrefix, '/')}/`
  const place = `s3://${bucket}/${prefix}`
  const client = new S3Client({ ...settings, url: bucketUrl(settings) }, cloud)
  const explain = (error: Error): never => {
    throw new Error(`${place}: ${error.message}`, { cause: error })
  }
  return {
    place,
    list: (signal) => list(client, prefix, signal).catch(explain),
    write: (name, content, signal) =>
      upload({ client, key: prefix + name, headers, signal }, content).catch(explain),
    async read(name, signal) {
      const response = await client.open({ method: 'GET', key: prefix + name }, signal).catch(explain)
      return Readable.toWeb(response) as Bytes
    },
    async remove(name, signal) {
      await client.send({ method: 'DELETE', key: prefix + name }, signal).catch(explain)
    },
  }
}

async function list(client: S3Client, prefix: string, signal: AbortSignal): Promise<readonly string[]> {
  const names: string[] = []
  let next: string | undefined
  do {
    const query = { 'list-type': '2', prefix, ...(next && { 'continuation-token': next }) }
    const page = parse((await client.send({ method: 'GET', key: '', query }, signal)).text).ListBucketResult
    if (page === undefined) throw new Error('the response is not a list of objects; check -aws-s3-endpoint')
    names.push(...(page.Contents ?? []).map(({ Key }) => Key.slice(prefix.length)))
    next = page.IsTruncated === 'true' ? page.NextContinuationToken : undefined
  } while (next)
  // MinIO drops a leading slash from keys, but not from the prefix of a list.
  return names.length === 0 && prefix.startsWith('/') ? list(client, prefix.slice(1), signal) : names
}

interface Upload {
  readonly client: S3Client
  readonly key: string
  readonly headers: Readonly<Record<string, string>>
  readonly signal: AbortSignal
}

async function upload({ client, key, headers, signal }: Upload, content: Bytes): Promise<void> {
  let uploadId: string | undefined
  const parts: { readonly PartNumber: number; readonly ETag: string | undefined }[] = []
  try {
    for await (const body of partsOf(content)) {
      if (uploadId === undefined && body.length < partBytes) {
        await client.send({ method: 'PUT', key, headers, body }, signal)
        return
      }
      uploadId ??= await beginUpload({ client, key, headers, signal })
      if (body.length === 0) break
      const query = { partNumber: String(parts.length + 1), uploadId }
      const reply = await client.send({ method: 'PUT', key, query, body }, signal)
      parts.push({ PartNumber: parts.length + 1, ETag: reply.headers.etag })
    }
    const body = Buffer.from(new XMLBuilder().build({ CompleteMultipartUpload: { Part: parts } }))
    await client.send({ method: 'POST', key, query: { uploadId: uploadId ?? '' }, body }, signal)
  } catch (error) {
    if (uploadId === undefined) throw error
    // Parts are billed until the upload is aborted, so this request is sent even if `signal` has fired.
    await client
      .send({ method: 'DELETE', key, query: { uploadId } }, AbortSignal.timeout(abortMsMax))
      .catch(({ message }: Error) => {
        throw new Error(`${(error as Error).message}; the upload could not be aborted: ${message}`)
      })
    throw error
  }
}

async function beginUpload({ client, key, headers, signal }: Upload): Promise<string> {
  const { text } = await client.send({ method: 'POST', key, query: { uploads: '' }, headers }, signal)
  const id = parse(text).InitiateMultipartUploadResult?.UploadId
  if (!id) throw new Error('the store did not start a multipart upload')
  return id
}

/** Only the last part is smaller than `partBytes`. It may be empty. */
async function* partsOf(content: Bytes): AsyncGenerator<Buffer> {
  let chunks: Uint8Array[] = []
  let bytes = 0
  for await (const chunk of content) {
    chunks.push(chunk)
    bytes += chunk.length
    while (bytes >= partBytes) {
      const all = Buffer.concat(chunks)
      chunks = [Buffer.from(all.subarray(partBytes))]
      bytes -= partBytes
      yield all.subarray(0, partBytes)
    }
  }
  yield Buffer.concat(chunks)
}
