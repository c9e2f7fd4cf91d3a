// A service with HTTP and gRPC health endpoints. It frames the gRPC response itself, so it needs no package from NuGet.
using Microsoft.Extensions.Diagnostics.HealthChecks;

var isHealthy = true;
var builder = WebApplication.CreateBuilder(args);
builder.Services.AddHealthChecks().AddCheck("switch", () => isHealthy ? HealthCheckResult.Healthy() : HealthCheckResult.Unhealthy());
var app = builder.Build();
app.MapHealthChecks("/health");
app.MapPost("/fail", () => isHealthy = false);
app.MapPost("/grpc.health.v1.Health/Check", async (HttpContext context) =>
{
    await context.Request.Body.CopyToAsync(Stream.Null);
    context.Response.ContentType = "application/grpc";
    await context.Response.Body.WriteAsync(new byte[] { 0, 0, 0, 0, 2, 8, (byte)(isHealthy ? 1 : 2) });
    context.Response.AppendTrailer("grpc-status", "0");
});
app.Run();
