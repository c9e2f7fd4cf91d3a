import type * as grpc from '@grpc/grpc-js';
import type { MessageTypeDefinition } from '@grpc/proto-loader';

import type { Content as _peering_Content, Content__Output as _peering_Content__Output } from './peering/Content.ts';
import type { Empty as _peering_Empty, Empty__Output as _peering_Empty__Output } from './peering/Empty.ts';
import type { ExportedService as _peering_ExportedService, ExportedService__Output as _peering_ExportedService__Output } from './peering/ExportedService.ts';
import type { Frame as _peering_Frame, Frame__Output as _peering_Frame__Output } from './peering/Frame.ts';
import type { Names as _peering_Names, Names__Output as _peering_Names__Output } from './peering/Names.ts';
import type { Open as _peering_Open, Open__Output as _peering_Open__Output } from './peering/Open.ts';
import type { Origin as _peering_Origin, Origin__Output as _peering_Origin__Output } from './peering/Origin.ts';
import type { Rejection as _peering_Rejection, Rejection__Output as _peering_Rejection__Output } from './peering/Rejection.ts';
import type { Request as _peering_Request, Request__Output as _peering_Request__Output } from './peering/Request.ts';
import type { Resource as _peering_Resource, Resource__Output as _peering_Resource__Output } from './peering/Resource.ts';
import type { SecretReply as _peering_SecretReply, SecretReply__Output as _peering_SecretReply__Output } from './peering/SecretReply.ts';
import type { SecretRequest as _peering_SecretRequest, SecretRequest__Output as _peering_SecretRequest__Output } from './peering/SecretRequest.ts';
import type { TrustBundle as _peering_TrustBundle, TrustBundle__Output as _peering_TrustBundle__Output } from './peering/TrustBundle.ts';
import type { AccessLogs as _subscribe_AccessLogs, AccessLogs__Output as _subscribe_AccessLogs__Output } from './subscribe/AccessLogs.ts';
import type { Check as _subscribe_Check, Check__Output as _subscribe_Check__Output } from './subscribe/Check.ts';
import type { Connect as _subscribe_Connect, Connect__Output as _subscribe_Connect__Output } from './subscribe/Connect.ts';
import type { Definition as _subscribe_Definition, Definition__Output as _subscribe_Definition__Output } from './subscribe/Definition.ts';
import type { Duration as _subscribe_Duration, Duration__Output as _subscribe_Duration__Output } from './subscribe/Duration.ts';
import type { Endpoint as _subscribe_Endpoint, Endpoint__Output as _subscribe_Endpoint__Output } from './subscribe/Endpoint.ts';
import type { EnvoyExtension as _subscribe_EnvoyExtension, EnvoyExtension__Output as _subscribe_EnvoyExtension__Output } from './subscribe/EnvoyExtension.ts';
import type { Event as _subscribe_Event, Event__Output as _subscribe_Event__Output } from './subscribe/Event.ts';
import type { Events as _subscribe_Events, Events__Output as _subscribe_Events__Output } from './subscribe/Events.ts';
import type { Expose as _subscribe_Expose, Expose__Output as _subscribe_Expose__Output } from './subscribe/Expose.ts';
import type { ExposePath as _subscribe_ExposePath, ExposePath__Output as _subscribe_ExposePath__Output } from './subscribe/ExposePath.ts';
import type { Indexes as _subscribe_Indexes, Indexes__Output as _subscribe_Indexes__Output } from './subscribe/Indexes.ts';
import type { Instance as _subscribe_Instance, Instance__Output as _subscribe_Instance__Output } from './subscribe/Instance.ts';
import type { InstanceChange as _subscribe_InstanceChange, InstanceChange__Output as _subscribe_InstanceChange__Output } from './subscribe/InstanceChange.ts';
import type { Items as _subscribe_Items, Items__Output as _subscribe_Items__Output } from './subscribe/Items.ts';
import type { JsonValue as _subscribe_JsonValue, JsonValue__Output as _subscribe_JsonValue__Output } from './subscribe/JsonValue.ts';
import type { Locality as _subscribe_Locality, Locality__Output as _subscribe_Locality__Output } from './subscribe/Locality.ts';
import type { MeshGateway as _subscribe_MeshGateway, MeshGateway__Output as _subscribe_MeshGateway__Output } from './subscribe/MeshGateway.ts';
import type { NameChange as _subscribe_NameChange, NameChange__Output as _subscribe_NameChange__Output } from './subscribe/NameChange.ts';
import type { NamedPort as _subscribe_NamedPort, NamedPort__Output as _subscribe_NamedPort__Output } from './subscribe/NamedPort.ts';
import type { Node as _subscribe_Node, Node__Output as _subscribe_Node__Output } from './subscribe/Node.ts';
import type { Proxy as _subscribe_Proxy, Proxy__Output as _subscribe_Proxy__Output } from './subscribe/Proxy.ts';
import type { Question as _subscribe_Question, Question__Output as _subscribe_Question__Output } from './subscribe/Question.ts';
import type { Service as _subscribe_Service, Service__Output as _subscribe_Service__Output } from './subscribe/Service.ts';
import type { StateChangeSubscriptionClient as _subscribe_StateChangeSubscriptionClient, StateChangeSubscriptionDefinition as _subscribe_StateChangeSubscriptionDefinition } from './subscribe/StateChangeSubscription.ts';
import type { Struct as _subscribe_Struct, Struct__Output as _subscribe_Struct__Output } from './subscribe/Struct.ts';
import type { Subject as _subscribe_Subject, Subject__Output as _subscribe_Subject__Output } from './subscribe/Subject.ts';
import type { TransparentProxy as _subscribe_TransparentProxy, TransparentProxy__Output as _subscribe_TransparentProxy__Output } from './subscribe/TransparentProxy.ts';
import type { Upstream as _subscribe_Upstream, Upstream__Output as _subscribe_Upstream__Output } from './subscribe/Upstream.ts';
import type { Values as _subscribe_Values, Values__Output as _subscribe_Values__Output } from './subscribe/Values.ts';
import type { Weights as _subscribe_Weights, Weights__Output as _subscribe_Weights__Output } from './subscribe/Weights.ts';

type SubtypeConstructor<Constructor extends new (...args: any) => any, Subtype> = {
  new(...args: ConstructorParameters<Constructor>): Subtype;
};

export interface ProtoGrpcType {
  peering: {
    Content: MessageTypeDefinition<_peering_Content, _peering_Content__Output>
    Empty: MessageTypeDefinition<_peering_Empty, _peering_Empty__Output>
    ExportedService: MessageTypeDefinition<_peering_ExportedService, _peering_ExportedService__Output>
    Frame: MessageTypeDefinition<_peering_Frame, _peering_Frame__Output>
    Names: MessageTypeDefinition<_peering_Names, _peering_Names__Output>
    Open: MessageTypeDefinition<_peering_Open, _peering_Open__Output>
    Origin: MessageTypeDefinition<_peering_Origin, _peering_Origin__Output>
    Rejection: MessageTypeDefinition<_peering_Rejection, _peering_Rejection__Output>
    Request: MessageTypeDefinition<_peering_Request, _peering_Request__Output>
    Resource: MessageTypeDefinition<_peering_Resource, _peering_Resource__Output>
    SecretReply: MessageTypeDefinition<_peering_SecretReply, _peering_SecretReply__Output>
    SecretRequest: MessageTypeDefinition<_peering_SecretRequest, _peering_SecretRequest__Output>
    TrustBundle: MessageTypeDefinition<_peering_TrustBundle, _peering_TrustBundle__Output>
  }
  subscribe: {
    AccessLogs: MessageTypeDefinition<_subscribe_AccessLogs, _subscribe_AccessLogs__Output>
    Check: MessageTypeDefinition<_subscribe_Check, _subscribe_Check__Output>
    Connect: MessageTypeDefinition<_subscribe_Connect, _subscribe_Connect__Output>
    Definition: MessageTypeDefinition<_subscribe_Definition, _subscribe_Definition__Output>
    Duration: MessageTypeDefinition<_subscribe_Duration, _subscribe_Duration__Output>
    Endpoint: MessageTypeDefinition<_subscribe_Endpoint, _subscribe_Endpoint__Output>
    EnvoyExtension: MessageTypeDefinition<_subscribe_EnvoyExtension, _subscribe_EnvoyExtension__Output>
    Event: MessageTypeDefinition<_subscribe_Event, _subscribe_Event__Output>
    Events: MessageTypeDefinition<_subscribe_Events, _subscribe_Events__Output>
    Expose: MessageTypeDefinition<_subscribe_Expose, _subscribe_Expose__Output>
    ExposePath: MessageTypeDefinition<_subscribe_ExposePath, _subscribe_ExposePath__Output>
    Indexes: MessageTypeDefinition<_subscribe_Indexes, _subscribe_Indexes__Output>
    Instance: MessageTypeDefinition<_subscribe_Instance, _subscribe_Instance__Output>
    InstanceChange: MessageTypeDefinition<_subscribe_InstanceChange, _subscribe_InstanceChange__Output>
    Items: MessageTypeDefinition<_subscribe_Items, _subscribe_Items__Output>
    JsonValue: MessageTypeDefinition<_subscribe_JsonValue, _subscribe_JsonValue__Output>
    Locality: MessageTypeDefinition<_subscribe_Locality, _subscribe_Locality__Output>
    MeshGateway: MessageTypeDefinition<_subscribe_MeshGateway, _subscribe_MeshGateway__Output>
    NameChange: MessageTypeDefinition<_subscribe_NameChange, _subscribe_NameChange__Output>
    NamedPort: MessageTypeDefinition<_subscribe_NamedPort, _subscribe_NamedPort__Output>
    Node: MessageTypeDefinition<_subscribe_Node, _subscribe_Node__Output>
    Proxy: MessageTypeDefinition<_subscribe_Proxy, _subscribe_Proxy__Output>
    Question: MessageTypeDefinition<_subscribe_Question, _subscribe_Question__Output>
    Service: MessageTypeDefinition<_subscribe_Service, _subscribe_Service__Output>
    StateChangeSubscription: SubtypeConstructor<typeof grpc.Client, _subscribe_StateChangeSubscriptionClient> & { service: _subscribe_StateChangeSubscriptionDefinition }
    Struct: MessageTypeDefinition<_subscribe_Struct, _subscribe_Struct__Output>
    Subject: MessageTypeDefinition<_subscribe_Subject, _subscribe_Subject__Output>
    TransparentProxy: MessageTypeDefinition<_subscribe_TransparentProxy, _subscribe_TransparentProxy__Output>
    Upstream: MessageTypeDefinition<_subscribe_Upstream, _subscribe_Upstream__Output>
    Values: MessageTypeDefinition<_subscribe_Values, _subscribe_Values__Output>
    Weights: MessageTypeDefinition<_subscribe_Weights, _subscribe_Weights__Output>
  }
}

