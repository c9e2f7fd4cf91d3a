// Original file: proto/consul/subscribe.proto


export interface AccessLogs {
  'Enabled'?: (boolean);
  'DisableListenerLogs'?: (boolean);
  'Type'?: (string);
  'Path'?: (string);
  'JSONFormat'?: (string);
  'TextFormat'?: (string);
}

export interface AccessLogs__Output {
  'Enabled'?: (boolean);
  'DisableListenerLogs'?: (boolean);
  'Type'?: (string);
  'Path'?: (string);
  'JSONFormat'?: (string);
  'TextFormat'?: (string);
}
