// Original file: proto/consul/peering.proto


export interface Empty {
}

export interface Empty__Output {
}
