"""A gRPC client of dfs-csi. It needs protoc's output for tools/csi/*.proto on the module path."""
import grpc
from tools.csi import csi_pb2, registration_pb2

MODULES = csi_pb2, registration_pb2
METHODS = {m.name: m for module in MODULES for service in module.DESCRIPTOR.services_by_name.values() for m in service.methods}
MESSAGES = {name: getattr(module, name) for module in MODULES for name in module.DESCRIPTOR.message_types_by_name}


class Client:
    """Has each method of the driver, which takes the fields of its request: client.DeleteVolume(volume_id='a')."""

    def __init__(self, socket):
        self.socket = socket

    def send(self, path, request, timeout=120):
        # A new connection each time, so that there is no reconnect delay after a restart.
        options = [('grpc.use_local_subchannel_pool', 1), ('grpc.enable_http_proxy', 0)]
        with grpc.insecure_channel(f'unix:{self.socket}', options) as channel:
            return channel.unary_unary(path)(request, timeout=timeout)

    def __getattr__(self, name):
        if name not in METHODS:
            raise AttributeError(name)
        method = METHODS[name]

        def call(timeout=120, **fields):
            request = MESSAGES[method.input_type.name](**fields).SerializeToString()
            response = self.send(f'/{method.containing_service.full_name}/{name}', request, timeout)
            return MESSAGES[method.output_type.name].FromString(response)
        return call


def status_of(call, *args, **fields):
    """The name of the status code with which the call ends."""
    try:
        call(*args, **fields)
    except grpc.RpcError as error:
        return error.code().name
    return 'OK'
