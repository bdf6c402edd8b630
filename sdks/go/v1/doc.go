// Package paycorev1 has the messages of the gRPC API. [paycore.Client] has its methods.
package paycorev1
