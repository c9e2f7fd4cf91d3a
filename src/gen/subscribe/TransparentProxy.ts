// Original file: proto/consul/subscribe.proto


export interface TransparentProxy {
  'OutboundListenerPort'?: (number);
  'DialedDirectly'?: (boolean);
}

export interface TransparentProxy__Output {
  'OutboundListenerPort'?: (number);
  'DialedDirectly'?: (boolean);
}
