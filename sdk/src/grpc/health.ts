/** The standard health service, `grpc.health.v1.Health`, which agents and load balancers query. */
import {
  status as codes,
  type Server,
  type ServerUnaryCall,
  type ServerWritableStream,
  type sendUnaryData,
  type ServiceDefinition,
} from '@grpc/grpc-js'

/** The numbers of the protocol. */
const states = { serving: 1, stopping: 2, unknownService: 3 } as const
type State = (typeof states)[keyof typeof states]

interface Question {
  readonly service: string
}

/** Both messages have one field, so they are written by hand. */
const fieldTag = { text: 0x0a, number: 0x08 }

const encodeState = (state: State): Buffer => Buffer.from([fieldTag.number, state])

function decodeQuestion(message: Buffer): Question {
  // The length takes one byte for names up to 127 bytes, otherwise more.
  if (message[0] !== fieldTag.text) return { service: '' }
  let start = 1
  while (((message[start] ?? 0) & 0x80) !== 0) start += 1
  return { service: message.toString('utf8', start + 1) }
}

const method = (name: string, responseStream: boolean) => ({
  path: `/grpc.health.v1.Health/${name}`,
  requestStream: false,
  responseStream,
  requestSerialize: ({ service }: Question): Buffer => {
    const text = Buffer.from(service)
    return Buffer.concat([Buffer.from([fieldTag.text, text.length]), text])
  },
  requestDeserialize: decodeQuestion,
  responseSerialize: encodeState,
  responseDeserialize: (message: Buffer): State => (message[1] ?? 0) as State,
})

const definition: ServiceDefinition = { check: method('Check', false), watch: method('Watch', true) }

export class HealthService {
  /** The empty name stands for the whole server. */
  readonly #services: ReadonlySet<string>
  readonly #watchers = new Set<ServerWritableStream<Question, State>>()
  #state: State = states.serving

  constructor(services: readonly string[]) {
    this.#services = new Set(['', ...services])
  }

  addTo(server: Server): void {
    server.addService(definition, { check: this.#check, watch: this.#watch })
  }

  /** Reports to all health checks that the server is shutting down. */
  stop(): void {
    this.#state = states.stopping
    for (const call of this.#watchers) {
      if (this.#services.has(call.request.service)) call.write(this.#state)
      // Open watches would prevent the server from closing.
      call.end()
    }
    this.#watchers.clear()
  }

  readonly #check = (
    { request: { service } }: ServerUnaryCall<Question, State>,
    reply: sendUnaryData<State>,
  ): void => {
    if (this.#services.has(service)) reply(null, this.#state)
    else reply({ code: codes.NOT_FOUND, details: `unknown service ${service}` })
  }

  readonly #watch = (call: ServerWritableStream<Question, State>): void => {
    call.write(this.#services.has(call.request.service) ? this.#state : states.unknownService)
    if (this.#state === states.stopping) return void call.end()
    this.#watchers.add(call)
    call.on('cancelled', () => {
      this.#watchers.delete(call)
      call.end()
    })
  }
}
