import type * as grpc from '@grpc/grpc-js';
import type { MessageTypeDefinition } from '@grpc/proto-loader';

import type { Check as _subscribe_Check, Check__Output as _subscribe_Check__Output } from './subscribe/Check.ts';
import type { Definition as _subscribe_Definition, Definition__Output as _subscribe_Definition__Output } from './subscribe/Definition.ts';
import type { Duration as _subscribe_Duration, Duration__Output as _subscribe_Duration__Output } from './subscribe/Duration.ts';
import type { Endpoint as _subscribe_Endpoint, Endpoint__Output as _subscribe_Endpoint__Output } from './subscribe/Endpoint.ts';
import type { Event as _subscribe_Event, Event__Output as _subscribe_Event__Output } from './subscribe/Event.ts';
import type { Events as _subscribe_Events, Events__Output as _subscribe_Events__Output } from './subscribe/Events.ts';
import type { Indexes as _subscribe_Indexes, Indexes__Output as _subscribe_Indexes__Output } from './subscribe/Indexes.ts';
import type { Instance as _subscribe_Instance, Instance__Output as _subscribe_Instance__Output } from './subscribe/Instance.ts';
import type { InstanceChange as _subscribe_InstanceChange, InstanceChange__Output as _subscribe_InstanceChange__Output } from './subscribe/InstanceChange.ts';
import type { Locality as _subscribe_Locality, Locality__Output as _subscribe_Locality__Output } from './subscribe/Locality.ts';
import type { NameChange as _subscribe_NameChange, NameChange__Output as _subscribe_NameChange__Output } from './subscribe/NameChange.ts';
import type { NamedPort as _subscribe_NamedPort, NamedPort__Output as _subscribe_NamedPort__Output } from './subscribe/NamedPort.ts';
import type { Node as _subscribe_Node, Node__Output as _subscribe_Node__Output } from './subscribe/Node.ts';
import type { Question as _subscribe_Question, Question__Output as _subscribe_Question__Output } from './subscribe/Question.ts';
import type { Service as _subscribe_Service, Service__Output as _subscribe_Service__Output } from './subscribe/Service.ts';
import type { StateChangeSubscriptionClient as _subscribe_StateChangeSubscriptionClient, StateChangeSubscriptionDefinition as _subscribe_StateChangeSubscriptionDefinition } from './subscribe/StateChangeSubscription.ts';
import type { Subject as _subscribe_Subject, Subject__Output as _subscribe_Subject__Output } from './subscribe/Subject.ts';
import type { Values as _subscribe_Values, Values__Output as _subscribe_Values__Output } from './subscribe/Values.ts';
import type { Weights as _subscribe_Weights, Weights__Output as _subscribe_Weights__Output } from './subscribe/Weights.ts';

type SubtypeConstructor<Constructor extends new (...args: any) => any, Subtype> = {
  new(...args: ConstructorParameters<Constructor>): Subtype;
};

export interface ProtoGrpcType {
  subscribe: {
    Check: MessageTypeDefinition<_subscribe_Check, _subscribe_Check__Output>
    Definition: MessageTypeDefinition<_subscribe_Definition, _subscribe_Definition__Output>
    Duration: MessageTypeDefinition<_subscribe_Duration, _subscribe_Duration__Output>
    Endpoint: MessageTypeDefinition<_subscribe_Endpoint, _subscribe_Endpoint__Output>
    Event: MessageTypeDefinition<_subscribe_Event, _subscribe_Event__Output>
    Events: MessageTypeDefinition<_subscribe_Events, _subscribe_Events__Output>
    Indexes: MessageTypeDefinition<_subscribe_Indexes, _subscribe_Indexes__Output>
    Instance: MessageTypeDefinition<_subscribe_Instance, _subscribe_Instance__Output>
    InstanceChange: MessageTypeDefinition<_subscribe_InstanceChange, _subscribe_InstanceChange__Output>
    Locality: MessageTypeDefinition<_subscribe_Locality, _subscribe_Locality__Output>
    NameChange: MessageTypeDefinition<_subscribe_NameChange, _subscribe_NameChange__Output>
    NamedPort: MessageTypeDefinition<_subscribe_NamedPort, _subscribe_NamedPort__Output>
    Node: MessageTypeDefinition<_subscribe_Node, _subscribe_Node__Output>
    Question: MessageTypeDefinition<_subscribe_Question, _subscribe_Question__Output>
    Service: MessageTypeDefinition<_subscribe_Service, _subscribe_Service__Output>
    StateChangeSubscription: SubtypeConstructor<typeof grpc.Client, _subscribe_StateChangeSubscriptionClient> & { service: _subscribe_StateChangeSubscriptionDefinition }
    Subject: MessageTypeDefinition<_subscribe_Subject, _subscribe_Subject__Output>
    Values: MessageTypeDefinition<_subscribe_Values, _subscribe_Values__Output>
    Weights: MessageTypeDefinition<_subscribe_Weights, _subscribe_Weights__Output>
  }
}

